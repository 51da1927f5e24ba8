using System.CommandLine;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Defines <c>loom manual DIRECTORY</c>, which writes this program's man pages. It is hidden, because it is for
/// packagers.
/// </summary>
internal static class ManualCommand
{
    public static Command Create(CommandContext context)
    {
        Command command = new("manual", "Write the man pages") { Hidden = true };
        Argument<string> directory = command.Argument<string>("directory", "where the pages go; it must exist");
        Option<string> date = command.Option<string>("--date", "the date at the foot of each page, as 2026-12-31");
        command.SetAction(parsed =>
        {
            string folder = parsed.GetRequiredValue(directory);
            ManualPages pages = new(parsed.RootCommandResult.Command, parsed.GetValue(date) ?? "");
            try
            {
                foreach ((string file, string text) in pages.All())
                {
                    File.WriteAllText(Path.Combine(folder, file), text);
                }
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                ErrorText.Write(
                    context.Error,
                    $"not all pages were written to {folder}: {exception.Message}",
                    "name a directory that exists, and in which this user may write"
                );
                return ExitCode.Failure;
            }

            return ExitCode.Ok;
        });
        return command;
    }
}
