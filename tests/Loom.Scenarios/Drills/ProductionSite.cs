using System.Text.RegularExpressions;
using Loom.Scenarios.S3;
using Loom.Store.Backups;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// A cluster as production.md asks for it: TLS on both ports, users, and an encrypted archive on a real S3 server. It has
/// three voters, an observer, and a standby that was switched off but is still in every list.
/// </summary>
internal sealed class ProductionSite(S3Server s3, string prefix) : IDisposable
{
    private readonly string observerEndpoint = $"127.0.0.1:{FreePorts.Take()}";
    private SupervisedObserver? observer;

    public ProcessCluster Cluster { get; } = new(["east@east", "west@west", "south@south", "spare@east/standby"]);

    public MemberProcess[] Voters => [.. Cluster.Members.Take(3)];

    public MemberProcess Spare => Cluster["spare"];

    public string Prefix => prefix;

    public string Archive => $"s3://{S3Server.Bucket}/{prefix}?endpoint=http://{s3.Endpoint}";

    public string KeyFile => Path.Combine(Cluster.Root, "backup.key");

    /// <summary>The backup of an observer that was ahead of the restored cluster.</summary>
    public string SavedObserver => Path.Combine(Cluster.Root, "observer.backup");

    private string Certificates => Path.Combine(Cluster.Root, "certs");

    public async Task StartAsync()
    {
        _ = LoomBackupKeys.Create(KeyFile);
        await LoomAsync(
            0,
            [
                "certs",
                "init",
                "--dir",
                Certificates,
                "observer=loom-observer,127.0.0.1",
                .. Cluster.Names.Select(name => $"{name}=127.0.0.1"),
            ]
        );
        foreach (MemberProcess member in Cluster.Members)
        {
            member.PeerUrl = member.PeerUrl.Replace("http:", "https:", StringComparison.Ordinal);
            member.Environment = S3Server.Credentials;
            member.Options =
            [
                .. SecureFlags(member.Name, member.Endpoint),
                "--backup-url",
                Archive,
                "--backup-key-file",
                KeyFile,
            ];
        }

        await Cluster.StartAsync();
        await LoomAsync(0, "auth", "enable", "--no-password");
        _ = await Spare.TerminateAsync();
        string seeds = string.Join(',', Cluster.Members.Reverse().Select(member => member.PeerUrl));
        observer = new(() =>
            NodeProgram.Serve(
                Cluster.Root,
                [
                    "--exit-with-stdin",
                    "--observer",
                    "--seeds",
                    seeds,
                    "--initial-cluster-token",
                    ProcessCluster.Token,
                    "--data-dir",
                    Path.Combine(Cluster.Root, "observer"),
                    .. SecureFlags("observer", observerEndpoint),
                ]
            )
        );
        observer.Restart();
        await observer.WaitUntilReadyAsync();
    }

    public string[] SecureFlags(string name, string endpoint) =>
        ["--certs", Path.Combine(Certificates, name), "--listen-client-urls", $"https://{endpoint}"];

    /// <summary>Returns a client with the endpoints of production, of which the retired standby's comes first.</summary>
    public LoomClient Connect() => Connect(Cluster.Members.Reverse().Select(member => member.Endpoint));

    public LoomClient ConnectToObserver() => Connect([observerEndpoint]);

    public LoomClient Connect(IEnumerable<string> endpoints) =>
        new(
            new LoomClientOptions
            {
                Endpoints = [.. endpoints.Select(endpoint => $"https://{endpoint}")],
                FollowMembers = false,
                Tls = new()
                {
                    CertificateFile = Path.Combine(Certificates, "root", "client.crt"),
                    KeyFile = Path.Combine(Certificates, "root", "client.key"),
                    TrustedCaFile = Path.Combine(Certificates, "ca.crt"),
                },
            }
        );

    /// <summary>Runs a command as root, and returns all that it has printed. A null exit code accepts any.</summary>
    public async Task<string> LoomAsync(int? exitCode, params string[] words)
    {
        Dictionary<string, string> environment = new(S3Server.Credentials) { ["LOOM_BACKUP_KEY_FILE"] = KeyFile };
        if (Directory.Exists(Certificates))
        {
            environment["LOOM_CERTS"] = Path.Combine(Certificates, "root");
            environment["LOOM_ENDPOINTS"] = string.Join(',', Voters.Select(member => member.Endpoint));
        }

        using WatchedProcess process = new();
        process.Start(NodeProgram.StartInfo(NodeProgram.Command(NodeProgram.Today, words), environment: environment));
        int code = await process.WaitForExitAsync();
        Assert.That(code, Is.EqualTo(exitCode ?? code), () => $"loom {string.Join(' ', words)}\n{process.Tail()}");
        return string.Join('\n', process.Lines);
    }

    public async Task<ArchiveListing> ListAsync() =>
        new((await s3.NamesAsync(prefix)).Select(name => ArchiveFile.Parse(name)).OfType<ArchiveFile>());

    /// <summary>Waits until the archive is complete up to now.</summary>
    public Task ArchivedAsync()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return Cluster.UntilAsync(async () =>
            (await ListAsync()).Current is { IsRestorable: true } current && current.End.Time > now
        );
    }

    /// <summary>Ends all members, and deletes their disks. Returns the moment of their end.</summary>
    public DateTimeOffset LoseAll()
    {
        Array.ForEach(Voters, member => member.Pause());
        DateTimeOffset lost = DateTimeOffset.UtcNow;
        Cluster.KillAll();
        Array.ForEach(Voters, member => Directory.Delete(member.DataDirectory, recursive: true));
        return lost;
    }

    public void StartVoters(params string[] flags)
    {
        Cluster.KillAll();
        Array.ForEach(Voters, member => Cluster.Start(member, flags));
    }

    /// <summary>Starts the emptied voters as a supervisor would, and returns the flags that they advise.</summary>
    public async Task<string[]> AdvisedRestoreAsync()
    {
        StartVoters();
        await Voters[0].WaitUntilSaysAsync("--restore-from");
        return Regex
            .Match(Voters[0].Error, @"--restore-from \S+ --replaces \w+")
            .Value.Replace("'", "", StringComparison.Ordinal)
            .Split(' ');
    }

    /// <summary>
    /// Waits until the observer serves the restored cluster. If it says that it is ahead of that cluster, this operator
    /// saves its copy and restarts it, as it advises.
    /// </summary>
    public Task UntilObserverServesAsync() =>
        Cluster.UntilAsync(async () =>
        {
            string read = await LoomAsync(null, "get", "any", "--endpoints", observerEndpoint);
            if (read.Contains("may have their only copy", StringComparison.Ordinal))
            {
                await LoomAsync(0, "backup", "save", SavedObserver, "--endpoints", observerEndpoint);
                observer!.Restart();
            }

            await using LoomClient client = ConnectToObserver();
            Task barrier = client.ReadBarrierAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(2));
            await barrier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return barrier.IsCompletedSuccessfully;
        });

    public void Dispose()
    {
        observer?.Dispose();
        Cluster.Dispose();
    }
}
