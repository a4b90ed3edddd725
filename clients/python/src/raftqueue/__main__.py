"""The entry point of `python -m raftqueue`."""

from ._process.cli import main

if __name__ == "__main__":
    main()
