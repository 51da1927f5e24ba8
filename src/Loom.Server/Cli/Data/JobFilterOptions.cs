using System.CommandLine;
using Loom.Jobs;

namespace Loom.Server.Cli.Data;

/// <summary>
/// The options with which a command selects jobs. <c>loom jobs list</c> shows the jobs that a change with the same
/// options would affect.
/// </summary>
internal sealed class JobFilterOptions
{
    private readonly Option<JobState?> state = new("--state") { Description = "only jobs in this state" };
    private readonly Option<string?> prefix = new("--prefix") { Description = "only jobs whose id begins so" };
    private readonly Option<string?> kind = new("--kind") { Description = "only jobs of this kind" };
    private readonly Option<string?> key = new("--job-key")
    {
        Description = "only jobs with this order key or concurrency key",
    };
    private readonly Option<string?> error = new("--error") { Description = "only jobs whose error has this text" };
    private readonly Option<bool> halfDone = new("--half-done")
    {
        Description = "only jobs with an undo that is not done, or with an unfinished step",
    };

    public JobFilterOptions(Command command, bool needsState = false)
    {
        state.Required = needsState;
        foreach (Option option in (Option[])[state, prefix, kind, key, error, halfDone])
        {
            command.Add(option);
        }
    }

    public JobFilter Read(ParseResult parsed)
    {
        return new JobFilter
        {
            State = parsed.GetValue(state),
            IdPrefix = Text(prefix),
            Kind = Text(kind),
            OrderOrConcurrencyKey = Text(key),
            ErrorContains = Text(error),
            IsHalfDone = parsed.GetValue(halfDone) ? true : null,
        };

        // Refuse an empty text, so that a variable that a script forgot to set does not select all jobs.
        string? Text(Option<string?> option) =>
            parsed.GetValue(option) is not "" and var text
                ? text
                : throw CommandException.Usage($"{option.Name} is empty", "give it a text, or leave it out");
    }
}
