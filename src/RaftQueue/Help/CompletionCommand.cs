using System.CommandLine;

namespace RaftQueue.Help;

/// <summary>
/// Prints a shell completion script. The script runs <c>raftqueue [suggest:POSITION] LINE</c>, which System.CommandLine handles.
/// </summary>
internal static class CompletionCommand
{
    private const string Bash = """
        _raftqueue() {
          local line="${COMP_LINE:0:COMP_POINT}" word="${COMP_WORDS[COMP_CWORD]}"
          mapfile -t COMPREPLY < <(compgen -W "$(raftqueue "[suggest:${#line}]" "$line" 2>/dev/null)" -- "$word")
        }
        complete -o default -F _raftqueue raftqueue
        """;

    private const string Zsh = """
        #compdef raftqueue
        _raftqueue() {
          local line="${(j: :)words[1,CURRENT]}"
          local -a found=("${(@f)$(raftqueue "[suggest:${#line}]" "$line" 2>/dev/null)}")
          compadd -- $found || _files
        }
        compdef _raftqueue raftqueue
        """;

    private const string Fish = """
        function __raftqueue
          set -l line (commandline -cp)
          raftqueue "[suggest:"(string length -- "$line")"]" "$line" 2>/dev/null
        end
        complete -c raftqueue -a "(__raftqueue)"
        """;

    public static Command Build()
    {
        var shell = new Argument<string>("SHELL") { Description = "bash, zsh or fish." };
        shell.AcceptOnlyFromAmong("bash", "zsh", "fish");
        var command = new Command("completion", "Print a shell completion script for commands, options and queue names.")
        {
            shell,
        };
        command.SetAction(parsed =>
            Console.Out.WriteLine(
                parsed.GetValue(shell) switch
                {
                    "bash" => Bash,
                    "zsh" => Zsh,
                    _ => Fish,
                }
            )
        );
        return command;
    }
}
