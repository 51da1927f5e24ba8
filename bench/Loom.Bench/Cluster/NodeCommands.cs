using System.Text.Json;
using Loom.Bench.Jobs;
using Loom.Bench.Wan;

namespace Loom.Bench.Cluster;

/// <summary>
/// Both ends of the commands to an application's process. One line goes in, and one comes out: the response as JSON, or
/// <see cref="Failed"/> and the reason.
/// </summary>
internal static class NodeCommands
{
    private const string Failed = "failed: ";

    /// <summary>The longest wait for a command beyond its own duration. Loading many records takes minutes.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(15);

    /// <summary>Answers commands until the input ends.</summary>
    /// <param name="member">The embedded member, or null if the process is a client.</param>
    /// <param name="run">Runs any command that is not about the leader.</param>
    public static async Task<int> ServeAsync(ILoomReplica? member, Func<string, Task<object>> run)
    {
        Console.WriteLine("started");

        // Reading the console blocks a thread, and the callers need those of the pool.
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line)
        {
            try
            {
                Console.WriteLine(
                    line.Split(' ') switch
                    {
                        ["leader"] => member?.Status.Raft.Role == ReplicaRole.Leader ? "yes" : "no",
                        ["transfer-leadership", string datacenter] => JsonSerializer.Serialize(
                            await TryTransferLeadershipAsync(member!, datacenter)
                        ),
                        _ => JsonSerializer.Serialize(await run(line)),
                    }
                );
            }
            catch (Exception exception)
            {
                Console.WriteLine(Failed + exception.ToString().ReplaceLineEndings(" "));
            }
        }

        return 0;
    }

    public static async Task AwaitStartAsync(string title, ChildProcess caller, CancellationToken token)
    {
        if (await caller.ReadLineAsync(token).WaitAsync(Timeout, token) != "started")
        {
            throw new InvalidOperationException($"{title}: the callers' process did not start.\n{caller.Tail()}");
        }
    }

    public static async Task<T> CallAsync<T>(
        string title,
        ChildProcess process,
        string line,
        TimeSpan duration,
        CancellationToken token
    )
    {
        process.Say(line);
        string? response = await process.ReadLineAsync(token).WaitAsync(duration + Timeout, token);
        if (response is null || response.StartsWith(Failed, StringComparison.Ordinal))
        {
            throw new InvalidOperationException(
                $"{title}, '{line}': {response ?? "The process ended."}\n{process.Tail()}"
            );
        }

        return JsonSerializer.Deserialize<T>(response)!;
    }

    /// <summary>Moves the leader to <see cref="Links.Leader"/>. A preferred datacenter would get it too, but only after a minute.</summary>
    public static Task PlaceLeaderAsync(ConsolePeer members, CancellationToken token) =>
        JobLoad.UntilAsync("the transfer of leadership", () => TryPlaceLeaderAsync(members, token), token);

    private static async Task<bool> TryPlaceLeaderAsync(ConsolePeer members, CancellationToken token)
    {
        int leader = await members.LeaderAsync(token);
        if (leader != Links.Leader)
        {
            string line = $"transfer-leadership {LoomNodePeer.DatacenterOf(Links.Leader)}";
            await CallAsync<bool>(members.Name, members.Node(leader), line, TimeSpan.Zero, token);
        }

        return leader == Links.Leader;
    }

    private static async Task<bool> TryTransferLeadershipAsync(ILoomReplica member, string datacenter)
    {
        try
        {
            MemberId target = member.Status.Configuration.Members.Single(one => one.Datacenter == datacenter).Id;
            await member.Cluster.TransferLeadershipAsync(target);
            return true;
        }
        catch (LoomException)
        {
            // The target may still be catching up. The parent process asks again.
            return false;
        }
    }
}
