using System.Globalization;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Advises whether read leases would help or cost more than they save, from the load of the last minute.
/// </summary>
internal static class ReadLeaseRules
{
    private const double FarMilliseconds = 5;
    private const double ManyPerSecond = 10;
    private const double ReadsForEachWrite = 5;
    private const double WritesForEachRead = 10;

    /// <summary>
    /// The min time for which a member must have counted its load. One that has just started has too few figures.
    /// </summary>
    private const double ShortestSeconds = 10;

    public static IEnumerable<Finding> Of(ClusterView cluster)
    {
        bool areOn = cluster.Examined.Any(one => one.Facts.ReadLeaseMilliseconds > 0);
        Examined? leader = cluster.Examined.Where(one => one.Facts.Role == "leader").MaxBy(one => one.Facts.Term);
        double[] counted =
        [
            .. from one in cluster.Examined
            let own = one.Root.Load
            where own.Seconds >= ShortestSeconds
            select own.Writes / own.Seconds,
        ];

        // Give no advice if leases cover only some prefixes. Writes to other keys wait for no lease holder, and no
        // member counts how many writes have a leased prefix.
        bool hasPrefixes = cluster.Examined.Any(one => one.Facts.ReadLeasePrefixes is { Length: > 0 });
        if (leader is null || counted.Length == 0 || hasPrefixes)
        {
            return [];
        }

        // Take the median, because a member that has just caught up counts old writes as new, and may lead by now.
        double writes = counted.Order().ElementAt((counted.Length - 1) / 2);
        Reader[] far =
        [
            .. from one in cluster.Examined
            let own = one.Root.Load
            let trip = one.LinkTo(leader.Member)?.RoundTripMilliseconds ?? 0
            where trip >= FarMilliseconds && own.Seconds >= ShortestSeconds
            select new Reader(one, trip, (own.LocalReads + own.LeaderReads) / own.Seconds),
        ];
        return areOn ? Costly(far, writes) : WouldHelp([.. far.Where(reader => reader.Reads > 0)], writes);
    }

    private static IEnumerable<Finding> WouldHelp(Reader[] far, double writes)
    {
        double reads = far.Sum(reader => reader.Reads);
        if (reads >= ManyPerSecond && reads >= ReadsForEachWrite * writes)
        {
            string[] names = [.. far.Select(reader => reader.Member.Name)];
            yield return Checks.ReadLeasesWouldHelp.Note(
                $"{Words.List(names)} made {Number(reads)} linearizable reads a second, up to {Words.Time(far.Max(reader => reader.Trip))} from the leader. The cluster had {Number(writes)} writes a second.",
                names
            );
        }
    }

    private static IEnumerable<Finding> Costly(Reader[] far, double writes) =>
        from reader in far
        where reader.Member.Facts.HoldsReadLease
        where writes >= ManyPerSecond && writes >= WritesForEachRead * reader.Reads
        select Checks.ReadLeaseCostly.Note(
            $"{Number(writes)} writes a second wait for {reader.Member.Name}, {Words.Time(reader.Trip)} from the leader. It made {Number(reader.Reads)} linearizable reads a second.",
            reader.Member.Name
        );

    private static string Number(double value) => value.ToString("0.#", CultureInfo.InvariantCulture);

    /// <summary>
    /// A member that is far from the leader, with its round trip in milliseconds and its linearizable reads per second.
    /// </summary>
    private sealed record Reader(Examined Member, double Trip, double Reads);
}
