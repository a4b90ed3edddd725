"""The worker as a process: signals, the command line and the supervisor."""
