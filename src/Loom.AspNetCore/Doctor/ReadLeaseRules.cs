using System.Globalization;

namespace Loom.AspNetCore.Doctor;

/// <summary>Whether read leases suit the load of the last minute.</summary>
internal static class ReadLeaseRules
{
    private const double FarMilliseconds = 5;
    private const double ManyPerSecond = 10;
    private const double ReadsForEachWrite = 5;
    private const double WritesForEachRead = 10;

    /// <summary>A member that has just started has counted too little.</summary>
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

        // No member counts how many of the writes have a leased prefix, and the other writes wait for no holder.
        bool hasPrefixes = cluster.Examined.Any(one => one.Facts.ReadLeasePrefixes is { Length: > 0 });
        if (leader is null || counted.Length == 0 || hasPrefixes)
        {
            return [];
        }

        // A member that has caught up counts old writes as new, and may lead by now. So the median counts.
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

    /// <summary>A member, its round trip to the leader in ms, and its linearizable reads in a second.</summary>
    private sealed record Reader(Examined Member, double Trip, double Reads);
}
