using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Bench.Cluster;
using Loom.Raft;
using Loom.Store;

namespace Loom.Bench.State;

/// <summary>
/// Many leases with one key each are due within one second. Measures the time from when the first one is due until the
/// last key is gone, on three embedded members in this process. The goal is 10 s for 100,000 leases.
/// </summary>
internal static class LeaseExpiryRun
{
    private const double GoalSeconds = 10;

    /// <summary>Long enough to grant all leases first.</summary>
    private static readonly TimeSpan Lead = TimeSpan.FromSeconds(60);

    public static async Task<int> RunAsync(
        int leases,
        string root,
        string output,
        string commandLine,
        CancellationToken token
    )
    {
        InitialMember[] list =
        [
            .. Enumerable.Range(1, 3).Select(i => new InitialMember($"n{i}", $"dc{i}", MemberRole.Voter, [FreeUrl()])),
        ];
        await using LoomStore one = await OpenAsync(0);
        await using LoomStore two = await OpenAsync(1);
        await using LoomStore three = await OpenAsync(2);
        while (one.Status.Raft.Leader.IsNone)
        {
            await Task.Delay(50, token);
        }

        Stopwatch clock = Stopwatch.StartNew();
        await Parallel.ForAsync(
            0,
            leases,
            new ParallelOptions { MaxDegreeOfParallelism = 256, CancellationToken = token },
            async (i, t) =>
            {
                // A time to live is rounded up to whole seconds.
                LeaseGrant lease = await one.Leases.GrantAsync(Lead - clock.Elapsed, cancellationToken: t);
                await one.PutAsync(Encoding.ASCII.GetBytes($"key-{i:D11}"), default, lease.Id, cancellationToken: t);
            }
        );
        if (one.Status.Keys != leases)
        {
            throw new InvalidOperationException($"Granting {leases} leases took more than {Lead}: use fewer.");
        }

        while (one.Status.Keys + two.Status.Keys + three.Status.Keys > 0)
        {
            await Task.Delay(10, token);
        }

        double seconds = (clock.Elapsed - Lead).TotalSeconds;
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"`{commandLine}`\n\nCommit {Report.Commit()}, {DateTime.UtcNow:yyyy-MM-dd HH:mm} UTC, {Report.Machine()}. Three members in one process, default settings. Each lease has one key, and all are due within one second.\n\n| leases | gone on all members after, s | goal, s | of the goal |\n|---|---|---|---|\n| {leases:N0} | {seconds:0.0} | {GoalSeconds} | {seconds / GoalSeconds:0.00} |\n"
        );
        Directory.CreateDirectory(Path.GetDirectoryName(output) ?? ".");
        await File.WriteAllTextAsync(output + ".md", text, token);
        Console.WriteLine(text);
        return seconds <= GoalSeconds ? 0 : 1;

        ValueTask<LoomStore> OpenAsync(int i) =>
            LoomStore.OpenAsync(
                new LoomOptions
                {
                    Name = list[i].Name,
                    DataDirectory = Path.Combine(root, list[i].Name),
                    InitialCluster = list,
                },
                token
            );
    }

    private static string FreeUrl() => $"http://127.0.0.1:{Ports.Free(1)[0]}";
}
