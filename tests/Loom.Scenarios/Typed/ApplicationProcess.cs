using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Loom.TestSupport;

namespace Loom.Scenarios.Typed;

/// <summary>A process of <see cref="ApplicationProgram"/>, with the calls that it has reported in all its lives.</summary>
internal sealed class ApplicationProcess(string name, string[] settings) : WatchedProcess
{
    private readonly ConcurrentQueue<TransactionRecord> calls = [];
    private readonly ConcurrentDictionary<string, long> newestCommits = [];
    private volatile bool isReady;
    private volatile bool leads;
    private volatile string? stoppedRun;

    public string Name => name;

    public int Version { get; private set; }

    /// <summary>Whether it has reached a quorum since its last start.</summary>
    public bool IsReady => isReady;

    /// <summary>Whether it was the leader at the end of its last call.</summary>
    public bool Leads => leads;

    public ulong MemberId { get; private set; }

    /// <summary>The folder of the build that its next start runs.</summary>
    public string Build { get; set; } = AppContext.BaseDirectory;

    /// <summary>The name of the last run whose callers have all ended since its last start.</summary>
    public string? StoppedRun => stoppedRun;

    public void StartVersion(int version)
    {
        Version = version;
        isReady = false;
        stoppedRun = null;
        Start(
            "dotnet",
            [
                Path.Combine(Build, "Loom.Scenarios.dll"),
                ApplicationProgram.Role,
                "hostBuilder:reloadConfigOnChange=false",
                "Kestrel:Endpoints:Web:Url=http://127.0.0.1:0",
                $"Release={version}",
                .. settings,
            ]
        );
    }

    public IEnumerable<TransactionRecord> CallsOn(string map) => calls.Where(call => call.Map == map);

    /// <summary>Returns whether it has committed a write that it began after the timestamp.</summary>
    public bool HasWrittenSince(string map, long timestamp) => newestCommits.GetValueOrDefault(map) > timestamp;

    protected override void OnOutput(string? line)
    {
        // A kill may cut the last line anywhere. Only a whole one closes all its braces.
        if (line is ['{', .., '}'] && line.AsSpan().Count('{') == line.AsSpan().Count('}'))
        {
            Add(JsonSerializer.Deserialize<TransactionRecord>(line)!);
        }
        else if (line?.Split(' ') is ["ready", string id])
        {
            MemberId = ulong.Parse(id, CultureInfo.InvariantCulture);
            isReady = true;
        }
        else if (line?.Split(' ') is ["stopped", string run])
        {
            stoppedRun = run;
        }
        else
        {
            Note(line);
        }
    }

    private void Add(TransactionRecord call)
    {
        calls.Enqueue(call);
        leads = call.WasLeader;
        if (call is { End: CallEnd.Committed, Writes: true })
        {
            newestCommits[call.Map] = call.Began;
        }
    }
}
