"""Joins the code blocks of a guide that follow a label such as **Python** into one program, and runs it.

The program begins with the setup in docs/tutorial/how-jobs-work.md and with stubs/GUIDE.*, which stands for the reader's code.
Its workers run in the background. It must reach its last statement, and print the TEXT of every comment "=> TEXT".

If setup/GUIDE.sh exists, it runs first, and its output and comments count as the program's. Its comment "The example never ends"
exempts a listener from reaching the last statement.

Usage: example.py GUIDE LANGUAGE DIRECTORY
"""

import re
import subprocess
import sys
import threading
from pathlib import Path

END = "The last statement was reached."
TIMEOUT_SECONDS = 90
EXTENSIONS = {"C#": "cs", "Python": "py", "TypeScript": "ts"}
CSHARP_USING = re.compile(r"^using [\w.]+;\n", re.MULTILINE)
CSHARP_TYPE = re.compile(r"^(?:\[.*\]\s)*public (?:.*[;}](?: *//.*)?$|(?s:.*?)^})", re.MULTILINE)


def csharp(code: str) -> list[str]:
    return [
        "using RaftQueue.Client;",
        "using RaftQueue.Client.Administration;",
        "using RaftQueue.Client.Models;",
        *CSHARP_USING.findall(code),
        "var builder = Host.CreateApplicationBuilder(args);",
        'builder.AddRaftQueueClient("queue");',
        'using var exampleClient = new RaftQueueClient(new Uri(builder.Configuration.GetConnectionString("queue")!));',
        "IRaftQueueClient client = exampleClient;",
        "IJobMessageSender messageSender = exampleClient;",
        "var administration = exampleClient.Administration;",
        CSHARP_TYPE.sub("", CSHARP_USING.sub("", code)),
        "using var exampleHost = builder.Build();",
        "await exampleHost.StartAsync();",
        f'Console.WriteLine("{END}");',
        "await exampleHost.WaitForShutdownAsync();",
        *CSHARP_TYPE.findall(code),
    ]


def build_csharp(program: str, directory: Path) -> list[str]:
    (directory / "Program.cs").write_text(program)
    build("dotnet build -c Release --no-restore --no-dependencies -v q -nologo", directory)
    return ["dotnet", "bin/Release/net11.0/Example.dll"]


def python(code: str) -> list[str]:
    return [
        "import raftqueue",
        "from asyncio import run as _run",
        "from threading import Event as _Event, Thread as _Thread",
        "client = raftqueue.Client()",
        re.sub(r"\b(\w*worker)\.run\(\)", r"_Thread(target=_run, args=[\1.run_async()], daemon=True).start()", code),
        f'print("{END}")',
        "_Event().wait()",
    ]


def build_python(program: str, directory: Path) -> list[str]:
    (directory / "program.py").write_text(program)
    return [sys.executable, "-u", "program.py"]


def typescript(code: str) -> list[str]:
    imports = re.compile(r'^import \{(.*)\} from "raftqueue";\n', re.MULTILINE)
    names = {"RaftQueue", *(name.strip() for line in imports.findall(code) for name in line.split(","))}
    return [
        f'import {{ {", ".join(sorted(names))} }} from "raftqueue";',
        "" if "const client =" in code else "const client = new RaftQueue();",
        re.sub(r"^await (\w+\.work\()", r"void \1", imports.sub("", code), flags=re.MULTILINE),
        f'console.log("{END}");',
    ]


def build_typescript(program: str, directory: Path) -> list[str]:
    (directory / "program.mts").write_text(program)
    build("tsc --strict --skipLibCheck --module nodenext --types node program.mts", directory)
    return ["node", "program.mjs"]


BUILDERS = {"C#": build_csharp, "Python": build_python, "TypeScript": build_typescript}


def build(command: str, directory: Path) -> None:
    result = subprocess.run(command.split(), cwd=directory, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(result.stdout + result.stderr)


def run(command: list[str], directory: Path, expected: list[str]) -> None:
    output = ""
    with subprocess.Popen(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as program:
        timeout = threading.Timer(TIMEOUT_SECONDS, program.kill)
        timeout.start()
        try:
            for line in program.stdout:
                output += line
                expected = [text for text in expected if text not in line]
                if not expected:
                    return
        finally:
            timeout.cancel()
            program.kill()
    sys.exit(f"{output[-3000:]}\nThe program did not print {expected}.")


def main(guide: Path, language: str, directory: Path) -> None:
    parts_of = {"C#": csharp, "Python": python, "TypeScript": typescript}[language]
    blocks = re.findall(rf"^\*\*{language}\*\*\n\n```\w+\n(.*?)^```", guide.read_text("utf-8"), re.MULTILINE | re.DOTALL)
    stubs = Path(__file__).parent / "stubs" / f"{guide.stem}.{EXTENSIONS[language]}"
    code = "\n".join([stubs.read_text("utf-8") if stubs.exists() else "", *blocks])
    setup_file = Path(__file__).parent / "setup" / f"{guide.stem}.sh"
    setup = setup_file.read_text("utf-8") if setup_file.exists() else ""
    expected = re.findall(r"(?://|#) => (.+)", setup + code)
    if not blocks or not expected:
        sys.exit(f"{guide} needs an example in {language} with an expected output.")
    if "The example never ends" not in setup:
        expected.append(END)
    command = BUILDERS[language]("\n".join(parts_of(code)), directory)
    run(["bash", "-ec", f'{setup}\nexec "$@"', "setup", *command], directory, expected)


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2], Path(sys.argv[3]))
