using System.CommandLine;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Defines <c>loom completion SHELL</c>, which prints a script for Tab completion. The scripts list no commands. They
/// ask the program (<see cref="Candidates"/>), so an installed script never goes out of date. Where the program offers
/// nothing, the shell offers file names.
/// </summary>
internal static class CompletionCommand
{
    // Bash splits COMP_WORDS at each ':' and '=', which would make three words of an endpoint. So the script splits the
    // line itself.
    private const string Bash = """
        # Completion of loom for bash. Load it with: source <(loom completion bash)
        _loom() {
            local line=${COMP_LINE:0:COMP_POINT} words candidate kept
            read -r -a words <<<"$line"
            [[ $line == *[[:space:]] ]] && words+=("")
            kept=${words[${#words[@]}-1]}
            kept=${kept%"$2"}
            COMPREPLY=()
            while IFS=$'\t' read -r candidate _; do
                COMPREPLY+=("${candidate#"$kept"}")
            done < <("${1/#\~/$HOME}" __complete "${words[@]:1}" 2>/dev/null)
        }
        complete -o default -F _loom loom
        """;

    private const string Zsh = """
        #compdef loom
        # Completion of loom for zsh. Load it after compinit with: source <(loom completion zsh)
        _loom() {
            local line
            local -a candidates
            for line in "${(@f)$(${~words[1]} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)}"; do
                [[ -n $line ]] && candidates+=("${${line%%$'\t'*}//:/\\:}:${line#*$'\t'}")
            done
            if (( $#candidates )); then
                _describe loom candidates
            else
                compset -P '--*='
                _files
            fi
        }
        if [[ $funcstack[1] == _loom ]]; then
            _loom "$@"
        else
            compdef _loom loom
        fi
        """;

    private const string Fish = """
        # Completion of loom for fish. Load it with: loom completion fish | source
        function __loom_candidates
            set -l words (commandline -opc)
            set -l current (commandline -ct)
            set -l program (string replace -r '^~' -- $HOME $words[1])
            set -e words[1]
            set -g __loom_found ($program __complete $words "$current" 2>/dev/null)
            set -q __loom_found[1]
        end
        complete -c loom -e
        complete -c loom -f -n __loom_candidates -a '$__loom_found'
        """;

    public static Command Create(CommandContext context)
    {
        Command command = new("completion", "Write the script that lets a shell complete loom's commands and options");
        Argument<string> shell = command.Argument<string>("shell", "bash, zsh or fish");
        shell.CompletionSources.Add("bash", "zsh", "fish");
        command.SetAction(parsed =>
        {
            string? script = parsed.GetValue(shell) switch
            {
                "bash" => Bash,
                "zsh" => Zsh,
                "fish" => Fish,
                _ => null,
            };
            if (script is null)
            {
                ErrorText.Write(
                    context.Error,
                    $"there is no completion for '{parsed.GetValue(shell)}'",
                    "write bash, zsh or fish"
                );
                return ExitCode.Usage;
            }

            context.Output.Write(script.ReplaceLineEndings("\n") + "\n");
            return ExitCode.Ok;
        });
        return command;
    }
}
