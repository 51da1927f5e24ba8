using System.CommandLine;
using Loom.Server.Cli.Doctor;
using Loom.Server.Errors;
using Loom.Shared;
using Loom.Store;

namespace Loom.Server.Cli;

/// <summary><c>loom explain CODE</c>: what an error or a finding of the doctor means, and what to do.</summary>
internal static class ExplainCommand
{
    public static Command Create(CommandContext context)
    {
        Argument<string?> code = new("code")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description =
                "an error code such as LOOM1007 or 1007, or a code of the doctor such as disk-low; without it: all",
        };
        Command command = new("explain", "Explain an error code, or a finding of the doctor");
        command.Arguments.Add(code);
        command.SetAction(parsed =>
        {
            string? asked = parsed.GetValue(code);
            if (asked is null)
            {
                foreach (LoomError error in LoomError.All)
                {
                    context.Output.WriteLine($"{error.Name}\t{error.Title}");
                }

                foreach (Check check in Checks.All)
                {
                    context.Output.WriteLine($"{check.Code}\t{check.Title}");
                }
            }
            else if (Checks.Find(asked) is { } check)
            {
                context.Output.WriteLine($"{check.Code}: {check.Title}");
                context.Output.WriteLine(check.Cause);
                context.Output.WriteLine($"Fix: {check.Fix}");
            }
            else if (ErrorText.Find(asked) is { } error)
            {
                context.Output.WriteLine($"{error.Name}: {error.Title}");
                context.Output.WriteLine(error.Cause);
                context.Output.WriteLine($"Fix: {error.Fix}");
            }
            else
            {
                string? near = Spelling.Nearest(asked.ToUpperInvariant(), LoomError.All.Select(e => e.Name))
                    ?? Spelling.Nearest(asked, Checks.All.Select(one => one.Code));
                ErrorText.Write(
                    context.Error,
                    $"there is no error code {asked}",
                    near is null ? "loom explain lists the codes" : $"did you mean {near}?"
                );
                return ExitCode.NotFound;
            }

            context.Output.Flush();
            return ExitCode.Ok;
        });
        return command;
    }
}
