using Loom.Server.Tests.Cli;
using Loom.Server.Tests.Hosting;
using Loom.TestSupport;

namespace Loom.Server.Tests.Doctor;

/// <summary>Real processes of one cluster, to be made ill. The doctor asks the first one.</summary>
internal sealed class Ward : IDisposable
{
    private readonly string[] members;
    private readonly string scheme;
    private readonly int[] ports;
    private readonly Dictionary<string, ServeProcess> processes = [];

    /// <param name="scheme">Of the peer URLs.</param>
    /// <param name="members">As name@datacenter.</param>
    public Ward(string scheme, params string[] members)
    {
        (this.scheme, this.members) = (scheme, members);
        ports = FreePorts.Take(2 * members.Length);
        Names = [.. members.Select(member => member.Split('@')[0])];
    }

    public string Root { get; } = Directory.CreateTempSubdirectory("loom-doctor-").FullName;

    public string[] Names { get; }

    /// <summary>The last response that was waited for.</summary>
    public DoctorRun Last { get; private set; } = null!;

    public int PeerPort(string name) => ports[Array.IndexOf(Names, name)];

    public string Endpoint(string name) => $"127.0.0.1:{ports[Names.Length + Array.IndexOf(Names, name)]}";

    /// <summary>An option that is given replaces the usual one.</summary>
    public void Start(string name, string[] options, Dictionary<string, string>? environment = null, int? files = null)
    {
        (string Flag, string Value)[] usual =
        [
            ("--name", name),
            ("--data-dir", Path.Combine(Root, name)),
            ("--listen-client-urls", "http://" + Endpoint(name)),
            ("--initial-cluster", string.Join(',', members.Select((m, i) => $"{m}={scheme}://127.0.0.1:{ports[i]}"))),
        ];
        string[] all =
        [
            .. usual.Where(one => !options.Contains(one.Flag)).SelectMany(one => (string[])[one.Flag, one.Value]),
            .. options,
            "--exit-with-stdin",
        ];
        processes.Add(name, new ServeProcess(Root, all, environment, files));
    }

    public void Signal(string name, string signal) => processes[name].Signal(signal);

    public void Kill(string name)
    {
        processes.Remove(name, out ServeProcess? process);
        process!.Dispose();
    }

    public void KillAll() => processes.Keys.ToList().ForEach(Kill);

    /// <summary>Repeats a command until it succeeds: a fault may have cost the cluster its leader.</summary>
    public Task LoomAsync(params string[] arguments) =>
        Wait.UntilAsync(
            () => CommandRun.OfAsync([.. arguments, "--endpoints", Endpoint(Names[0])]),
            run => run.Code == 0
        );

    public async Task<DoctorRun> UntilAsync(Func<DoctorRun, bool> isGood) =>
        Last = await DoctorRun.UntilAsync(isGood, "--endpoints", Endpoint(Names[0]));

    /// <summary>The doctor names none of the findings, the fault is made, and then it names all of them.</summary>
    public async Task SeedAsync(Func<Task> fault, params string[] findings)
    {
        await UntilAsync(run => run.Examined == processes.Count && !findings.Any(run.Findings.Contains));
        await fault();
        await UntilAsync(run => run.Names(findings));
        TestContext.Out.WriteLine($"{DateTime.UtcNow:mm:ss} found {string.Join("; ", findings)}");
    }

    public Task SeedAsync(Action fault, params string[] findings) =>
        SeedAsync(
            () =>
            {
                fault();
                return Task.CompletedTask;
            },
            findings
        );

    public void Dispose()
    {
        KillAll();
        Directory.Delete(Root, recursive: true);
    }
}
