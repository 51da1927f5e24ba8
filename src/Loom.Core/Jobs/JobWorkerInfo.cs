using System.Text.Json;
using Loom.Store.Jobs;

namespace Loom;

/// <summary>A worker of a queue, as it has described itself.</summary>
/// <param name="Name">See <see cref="JobWorkerOptions.Name"/>.</param>
public sealed record JobWorkerInfo(string Name)
{
    /// <summary>The machine's name and the id of the process: <c>web7:4711</c>.</summary>
    public string? Process { get; init; }

    /// <summary>Empty: the options of its store name none.</summary>
    public string? Datacenter { get; init; }

    /// <summary>The informational version of the application's entry assembly. Null: it has none.</summary>
    public string? Version { get; init; }

    /// <summary>The kinds that it claims. Null: all.</summary>
    public IReadOnlyList<string>? Kinds { get; init; }

    /// <summary>Bytes that no worker wrote read as one without a name.</summary>
    internal static JobWorkerInfo Read(KeyValue pair)
    {
        try
        {
            return
                JsonSerializer.Deserialize(pair.Value.Span, JobJson.Default.JobWorkerInfo) is { Name: not null } worker
                ? worker
                : new("");
        }
        catch (JsonException)
        {
            return new("");
        }
    }
}
