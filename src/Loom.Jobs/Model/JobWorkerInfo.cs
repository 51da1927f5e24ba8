using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Jobs;

/// <summary>A worker of a queue that is alive, as it has described itself.</summary>
public sealed record JobWorkerInfo
{
    /// <summary>The name of the worker (see <see cref="JobWorkerOptions.Name"/>).</summary>
    public required string Name { get; init; }

    /// <summary>The machine's name and the id of the process: <c>web7:4711</c>.</summary>
    public string? Process { get; init; }

    /// <summary>The datacenter in the options of the worker's store. It is empty if they name none.</summary>
    public string? Datacenter { get; init; }

    /// <summary>The informational version of the application's entry assembly, or null if it has none.</summary>
    public string? Version { get; init; }

    /// <summary>The kinds of job that the worker takes, or null if it takes all.</summary>
    public IReadOnlyList<string>? Kinds { get; init; }

    /// <summary>
    /// A mark for each schedule that the worker's host has defined (see <see cref="HostSchedule.MarkOf"/>).
    /// </summary>
    [JsonInclude]
    internal IReadOnlyList<string>? Schedules { get; set; }

    internal bool Takes(string? kind) => Kinds is null || Kinds.Contains(kind);

    /// <summary>
    /// Deserializes the value of a worker's key. If no worker wrote that value, it returns a worker with an empty name.
    /// </summary>
    internal static JobWorkerInfo Read(KeyValue pair)
    {
        try
        {
            return
                JsonSerializer.Deserialize(pair.Value.Span, JobJson.Default.JobWorkerInfo) is { Name: not null } worker
                ? worker
                : new() { Name = "" };
        }
        catch (JsonException)
        {
            return new() { Name = "" };
        }
    }
}
