using Loom.Raft.Model;
using Loom.Scenarios.Processes;
using Loom.TestSupport;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Draws one disaster or two, and tells the clients which writes have no copy afterwards. The seed chooses the first kind in
/// turn, so a few seeds have them all. Members that are down afterwards are the operator's to start.
/// </summary>
internal sealed class Disasters(Site site, int seed)
{
    public const int Kinds = 15;

    private const int FirstSick = 12;

    private readonly Random random = new(seed);
    private readonly ProcessCluster cluster = site.Cluster;

    // The members whose directories are up to date, and a revision that each of them has.
    private List<MemberProcess> holders = [.. site.Cluster.Members];
    private long held;

    /// <summary>Whether this seed needs disks and links that can be made sick.</summary>
    public static bool IsSick(int seed) => seed % Kinds >= FirstSick;

    /// <summary>In half of the drills the logs have lost their first entries, so they cannot rebuild a state.</summary>
    public async Task PrepareAsync()
    {
        await site.Clients.StartAsync(random.Next(2) == 0 ? 300 : 10_000);
        await site.Clients.UntilWritesAsync(20);
        await Wait.UntilAsync(() =>
            Directory.Exists(site.Backups) && Directory.GetFiles(site.Backups, "*.base").Length > 0
        );
        held = await RevisionOfAllAsync(holders);
    }

    public async Task StrikeAsync()
    {
        Mishaps mishaps = new(site, random);
        Func<Task>[] mild = [DamageAsync, WrongDateAsync, FailedUpgradeAsync];
        Func<Task>[] all =
        [
            mild[0],
            () => LoseDisksAsync(2),
            () => LoseDisksAsync(3),
            () => GoBackAsync(3),
            () => LoseDisksAsync(1),
            () => GoBackAsync(1),
            .. mild[1..],
            mishaps.WrongDeleteAsync,
            mishaps.GarbageAsync,
            OldMemberReturnsAsync,
            mishaps.DeletedFilesAsync,
            mishaps.StalledDiskAsync,
            mishaps.SlowDisksAsync,
            mishaps.LargePacketsAsync,
        ];
        Func<Task> first = all[seed % Kinds];
        Func<Task>? second = seed / Kinds % 2 == 1 ? mild[random.Next(mild.Length)] : null;

        // A mishap needs all members running, and damage before it could leave a value that only the operator mends.
        second = seed % Kinds >= 8 && second == mild[0] ? null : second;

        // Damage comes last, because it must know which members hold the data.
        Func<Task>[] drawn =
            second is null || second == first ? [first]
            : second == mild[0] ? [first, second]
            : [second, first];
        foreach (Func<Task> strike in drawn)
        {
            if (strike != mild[0])
            {
                await RestartAsync([.. cluster.Members.Where(member => !member.IsRunning)]);
            }

            await strike();
        }
    }

    private static void Copy(string from, string to)
    {
        foreach (string file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            string target = Path.Combine(to, Path.GetRelativePath(from, file));
            _ = Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }

    private static string Names(IEnumerable<MemberProcess> members) =>
        string.Join(", ", members.Select(member => member.Name));

    private MemberProcess[] Draw(int count) => [.. cluster.Members.OrderBy(_ => random.Next()).Take(count)];

    private async Task<long> RevisionOfAllAsync(IEnumerable<MemberProcess> members) =>
        (
            await Task.WhenAll(
                members.Select(member =>
                    Wait.UntilAsync(() => cluster.StatusAsync(member), status => status is not null)
                )
            )
        ).Min(status => status!.Revision);

    private async Task StopAsync(MemberProcess[] members)
    {
        if (random.Next(2) == 0)
        {
            Array.ForEach(members, member => member.Kill());
            return;
        }

        _ = await Task.WhenAll(members.Where(member => member.IsRunning).Select(member => member.TerminateAsync()));
    }

    private async Task RestartAsync(MemberProcess[] members)
    {
        await StopAsync(members);
        Array.ForEach(members, member => cluster.Start(member));
        await cluster.WaitUntilServingAsync();
    }

    private Task LoseDisksAsync(int count) => LoseDisksAsync(Draw(count), keepsFirstAs: null);

    private async Task LoseDisksAsync(MemberProcess[] victims, string? keepsFirstAs)
    {
        int count = victims.Length;
        holders = [.. holders.Except(victims)];

        long observed = await ObserverRevisionAsync();
        if (count == 3)
        {
            // ProductionDrillTests measures how far the archive is behind.
            await Wait.UntilAsync(
                () => LoomBackup.TestRestoreAsync(site.Backups),
                report => report.Revision.Number >= observed
            );
        }

        long kept = count == 3 ? observed : await RevisionOfAllAsync(holders);
        Array.ForEach(victims, victim => victim.Kill());
        if (keepsFirstAs is not null)
        {
            Copy(victims[0].DataDirectory, keepsFirstAs);
        }

        Array.ForEach(victims, victim => Directory.Delete(victim.DataDirectory, recursive: true));
        site.Note($"DISASTER: the disks of {Names(victims)} are lost");
        if (count > 1)
        {
            site.Clients.Excuse(kept, observed);
        }
    }

    /// <summary>Two machines lose their power, the operator recovers without them, and then one comes back with its old disk.</summary>
    private async Task OldMemberReturnsAsync()
    {
        MemberProcess[] victims = Draw(2);
        string old = victims[0].DataDirectory + ".old";
        await LoseDisksAsync(victims, keepsFirstAs: old);
        await new Operator(site).WorkAsync();
        await site.UntilObserverHasDialedAsync();
        await new Operator(site).WorkAsync();
        await site.Clients.UntilWritesAsync(20);
        victims[0].Kill();
        victims[0].DataDirectory = old;
        site.Note($"DISASTER: {victims[0].Name} is back with the disk of the old cluster");
    }

    private async Task<long> ObserverRevisionAsync()
    {
        await using LoomClient client = new(new() { Endpoints = [site.ObserverUrl], FollowMembers = false });
        return (await client.ReadBarrierAsync()).Number;
    }

    private async Task GoBackAsync(int count)
    {
        MemberProcess[] victims = Draw(count);
        held = await RevisionOfAllAsync(victims);
        await StopAsync(victims);
        Array.ForEach(victims, victim => Copy(victim.DataDirectory, victim.DataDirectory + ".snapshot"));
        await RestartAsync(victims);
        await site.Clients.UntilWritesAsync(random.Next(20, 100));
        long observed = await ObserverRevisionAsync();
        await StopAsync(victims);
        foreach (MemberProcess victim in victims)
        {
            Directory.Delete(victim.DataDirectory, recursive: true);
            Directory.Move(victim.DataDirectory + ".snapshot", victim.DataDirectory);
        }

        site.Note($"DISASTER: {Names(victims)} went back to snapshots of their disks");
        if (count == 3)
        {
            site.Clients.Excuse(held, observed);
            return;
        }

        holders = [.. holders.Except(victims)];
    }

    private async Task DamageAsync()
    {
        MemberProcess[] victims = [.. holders.OrderBy(_ => random.Next()).Take(random.Next(1, 4))];
        await StopAsync(victims);
        int[] written = site.Clients.WrittenBy(held);
        int[] keys = [.. random.GetItems(written[..30], 5).Union(random.GetItems(written, 25))];
        bool hitsHints = random.Next(4) == 0;
        Dictionary<MemberProcess, Damage> damage = victims.ToDictionary(
            victim => victim,
            victim => new Damage(victim.DataDirectory)
        );
        foreach (int key in keys.Where(_ => holders.Count > 1))
        {
            MemberProcess keeper = holders[random.Next(holders.Count)];
            foreach (MemberProcess victim in victims.Where(victim => victim != keeper))
            {
                damage[victim].Flip(key, inLog: random.Next(2) == 0);
            }
        }

        // Without its hints, a record that has no copy could not even be named.
        if (
            victims.Length == holders.Count
            && !hitsHints
            && written.Except(keys).LastOrDefault() is > 0 and int lost
            && random.Next(2) == 0
        )
        {
            Array.ForEach(victims, victim => damage[victim].Flip(lost, inLog: false));
            site.Clients.MayBeCalledLost(lost);

            // After another disaster, the observer may have the only copy of other keys.
            if (!site.Clients.HasLosses && random.Next(2) == 0)
            {
                site.Observer.Restart();
                site.Clients.ExcuseKey(lost);
                site.Note("DISASTER: the observer has lost its copy");
            }
        }

        Array.ForEach(victims, victim => damage[victim].Write(hitsHints));
        site.Note(
            $"DISASTER: damage on {Names(victims)}: {damage.Values.Sum(one => one.Count)} bits{(hitsHints ? ", and all hints" : "")}"
        );
    }

    private async Task WrongDateAsync()
    {
        MemberProcess victim = Draw(1)[0];
        string offset = random.Next(2) == 0 ? "+365d" : "-365d";
        victim.Environment = new Dictionary<string, string>(
            WrongDate
                .By(offset)
                .Concat(victim.Environment?.Where(one => one.Key == FeatureLevel.InventingVariable) ?? [])
        );
        await RestartAsync([victim]);
        await site.Clients.UntilWritesAsync(20);
        site.Note($"DISASTER: the date of {victim.Name} is off by {offset}");
    }

    /// <summary>The new version serves for a while, and then crashes. The operator has only the old one to start.</summary>
    private async Task FailedUpgradeAsync()
    {
        MemberProcess[] upgraded = Draw(random.Next(1, 4));
        foreach (MemberProcess member in upgraded)
        {
            IReadOnlyDictionary<string, string> old = member.Environment ?? new Dictionary<string, string>();
            member.Environment = new Dictionary<string, string>(old) { [FeatureLevel.InventingVariable] = "1" };
            await RestartAsync([member]);
            member.Environment = old;
        }

        await site.Clients.UntilWritesAsync(20);
        Array.ForEach(upgraded, member => member.Kill());
        site.Note($"DISASTER: the upgrade of {Names(upgraded)} has failed");
    }
}
