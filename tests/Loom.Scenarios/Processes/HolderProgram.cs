using System.Globalization;
using System.Text;
using Loom.Scenarios.Typed;
using Loom.Scenarios.Versions;
using Loom.Store.Options;
using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>
/// A program with a member of the store in it, as an application has: it takes the lock, writes as long as it believes
/// to hold it, and begins again. It looks whether it holds it before it writes, not while: a stop may fall in between.
/// Lines of its input are commands; when the input ends, so does it.
/// </summary>
internal static class HolderProgram
{
    public const string LockName = "scenario/lock";
    public const string GuardedKey = "scenario/guarded";

    public static async Task<int> Main(string[] arguments)
    {
        if (arguments is [GoldenFileTests.WriteCommand, string release])
        {
            return await GoldenFileTests.WriteAsync(release);
        }

        if (arguments is [ApplicationProgram.Role, .. string[] settings])
        {
            return await ApplicationProgram.RunAsync(settings);
        }

        if (arguments is [HistoryMemoryTests.Role, string data])
        {
            await HistoryMemoryTests.RunApplicationAsync(data);
            return 0;
        }

        if (arguments is [QueryHeapTests.Role, string folder, string kind])
        {
            await QueryHeapTests.RunApplicationAsync(folder, kind);
            return 0;
        }

        if (arguments is [NamedUpdateKillTests.Role, string url])
        {
            await NamedUpdateKillTests.RunUpdaterAsync(url);
            return 0;
        }

        if (arguments is not ["holder", string name, string directory, string members, string seconds, string fenced])
        {
            await Console.Error.WriteLineAsync("This is a test program: dotnet test tests/Loom.Scenarios.");
            return 2;
        }

        await using LoomStore store = await OpenAsync(name, directory, members);
        using CancellationTokenSource stop = new();
        Task holding = HoldAsync(
            store,
            name,
            TimeSpan.FromSeconds(int.Parse(seconds, CultureInfo.InvariantCulture)),
            isFenced: fenced == "fenced",
            stop.Token
        );
        while (await Console.In.ReadLineAsync(CancellationToken.None) is { } command)
        {
            if (command == "transfer" && store.Status.Raft.Role == ReplicaRole.Leader)
            {
                await store.Cluster.TransferLeadershipAsync();
                await Console.Out.WriteLineAsync("transferred");
            }
        }

        await stop.CancelAsync();
        await holding;
        return 0;
    }

    /// <summary>Creates a cluster of three voters, which run this program, and a standby for the test's own process.</summary>
    public static ProcessCluster NewCluster() =>
        new(["holder0@dc0", "holder1@dc1", "holder2@dc2", "observer@dc0/standby"]);

    /// <summary>Starts this program as a member, in the place of <c>loom serve</c>.</summary>
    public static void Start(ProcessCluster cluster, MemberProcess member, string role, params string[] arguments) =>
        member.Start(
            "dotnet",
            [
                typeof(HolderProgram).Assembly.Location,
                role,
                member.Name,
                member.DataDirectory,
                cluster.InitialCluster,
                .. arguments,
            ]
        );

    /// <summary>Opens the standby in the test's own process.</summary>
    public static Task<LoomStore> OpenStandbyAsync(ProcessCluster cluster) =>
        OpenAsync("observer", cluster["observer"].DataDirectory, cluster.InitialCluster);

    /// <summary>Opens a member. The list of members has the format of <c>--initial-cluster</c>.</summary>
    public static Task<LoomStore> OpenAsync(string name, string directory, string members) =>
        LoomStore.OpenAsync(
            new LoomOptions
            {
                Name = name,
                DataDirectory = directory,
                InitialCluster = InitialClusterText.Parse(nameof(members), members),
            }
        );

    private static async Task HoldAsync(
        LoomStore store,
        string name,
        TimeSpan timeToLive,
        bool isFenced,
        CancellationToken stop
    )
    {
        LoomLock scenario = new(store, LockName, new LoomLockOptions { TimeToLive = timeToLive });
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await using LockHandle hold = await scenario.AcquireAsync(stop);
                await Console.Out.WriteLineAsync($"held {hold.FencingToken}", CancellationToken.None);
                await WriteAsync(store, hold, name, isFenced, stop);
                await Console.Out.WriteLineAsync(
                    $"lost {hold.FencingToken}: {hold.LostReason}",
                    CancellationToken.None
                );
            }
            catch (FenceLostException exception)
            {
                await Console.Out.WriteLineAsync(
                    $"refused {exception.Token}: {exception.Code} {exception.Outcome}",
                    CancellationToken.None
                );
            }
            catch (LoomException exception)
            {
                await Console.Out.WriteLineAsync($"failed: {exception.Message}", CancellationToken.None);
            }
            catch (OperationCanceledException) { }
        }
    }

    private static async Task WriteAsync(
        LoomStore store,
        LockHandle hold,
        string name,
        bool isFenced,
        CancellationToken stop
    )
    {
        byte[] key = Encoding.UTF8.GetBytes(GuardedKey);
        bool believes = true;
        for (int i = 0; believes && !stop.IsCancellationRequested; i++)
        {
            // One write more than it believes to be allowed to: what a stop between the look and the write comes to,
            // which nobody outside can time.
            believes = !hold.LostToken.IsCancellationRequested;
            await Task.Delay(20, CancellationToken.None);
            byte[] value = Encoding.UTF8.GetBytes(
                string.Create(CultureInfo.InvariantCulture, $"{hold.FencingToken.Revision} {name} {i}")
            );
            while (!await TryWriteAsync(store, hold, key, value, isFenced, stop) && !stop.IsCancellationRequested)
            {
                // It has made up its mind to write, and insists.
            }
        }
    }

    private static async Task<bool> TryWriteAsync(
        LoomStore store,
        LockHandle hold,
        byte[] key,
        byte[] value,
        bool isFenced,
        CancellationToken stop
    )
    {
        try
        {
            _ = isFenced
                ? await hold.Fenced.PutAsync(key, value, cancellationToken: stop)
                : await store.PutAsync(key, value, cancellationToken: stop);
            return true;
        }
        catch (LoomException exception) when (exception is not FenceLostException)
        {
            // No quorum for a moment, a change of leader: whether the hold is over is not for this to say.
            await Console.Out.WriteLineAsync($"not written: {exception.Message}", CancellationToken.None);
            await Task.Delay(50, CancellationToken.None);
            return false;
        }
    }
}
