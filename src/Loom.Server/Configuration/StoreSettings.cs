using System.Globalization;
using Loom.AspNetCore.Calls;
using Loom.Core.Options;
using Loom.Raft.Options;
using Loom.S3;

namespace Loom.Server.Configuration;

/// <summary>Turns the settings of a node into the options of its store.</summary>
internal static class StoreSettings
{
    private const string WatchProgressOfEtcd = "experimental-watch-progress-notify-interval";

    /// <summary>Builds the options of the store, and checks that they fit together.</summary>
    /// <param name="sources">The texts of the flags, variables and configuration file.</param>
    /// <param name="cluster">All initial members, or an empty list for a cluster of one.</param>
    /// <param name="self">This member's entry in that list.</param>
    /// <param name="limits">The limits on what clients may send.</param>
    /// <exception cref="ConfigurationException">A setting is wrong.</exception>
    public static LoomOptions Read(
        SettingSources sources,
        IReadOnlyList<InitialMember> cluster,
        InitialMember? self,
        ApiLimits limits
    )
    {
        (TimeSpan compactionPeriod, long compactionRevisions) = AutoCompactionText.Parse(sources);
        LoomOptions options = new()
        {
            Datacenter = DatacenterOf(self, sources),

            // With an empty list, this member forms a cluster of one.
            InitialCluster = cluster,
            JoinOnly = sources.OneOf("initial-cluster-state", "new", "existing") == "existing",
            FormsWithStandbys = sources.IsOn("form-with-standbys"),
            PlacementGoal = Goal(sources, cluster),
            MaxRequestBytes = limits.MaxEncodedBytes,
            MaxTransactionOperations = limits.MaxTxnOperations,
            AutoCompactionPeriod = compactionPeriod,
            AutoCompactionRevisions = compactionRevisions,
            BackupStorage = Storage(sources, "backup-url", url => new LoomS3Storage(url)),
            LocateRestore = RestoreLocator(sources),
            HasFlag = sources.IsGiven,
            TestPeerDelays = Delays(sources),

            // etcd's flags open an unprotected port, so the node only warns of one.
            TrustedNetwork = true,
        };
        StoreFlags.Read(sources, options);
        CheckTimings(options.HeartbeatInterval, options.ElectionTimeout);
        if (options.BackupDirectory.StartsWith(S3Url.Scheme, StringComparison.Ordinal))
        {
            throw new ConfigurationException(
                $"--backup-dir is a URL{sources.Origin("backup-dir")}",
                "give it as --backup-url"
            );
        }

        if (sources.IsGiven(WatchProgressOfEtcd))
        {
            options.WatchProgressInterval = sources.Duration(WatchProgressOfEtcd);
        }

        // etcd computes its request timeout by the same formula.
        options.RequestTimeout = TimeSpan.FromSeconds(5) + (2 * options.ElectionTimeout);
        return options;
    }

    private static Func<CancellationToken, Task<(LoomBackupStorage, string)>>? RestoreLocator(SettingSources sources)
    {
        string url = sources.Text("restore-from");
        bool isUrl =
            url.Contains("://", StringComparison.Ordinal)
            && Storage(sources, "restore-from", text => new LoomS3Storage(text)) is not null;
        return isUrl ? token => LoomS3Storage.LocateAsync(url, token) : null;
    }

    private static LoomS3Storage? Storage(SettingSources sources, string flag, Func<string, LoomS3Storage?> parse)
    {
        try
        {
            return sources.Text(flag) is { Length: > 0 } url ? parse(url) : null;
        }
        catch (FormatException exception)
        {
            throw new ConfigurationException($"--{flag} cannot be used{sources.Origin(flag)}", exception.Message);
        }
    }

    private static string? DatacenterOf(InitialMember? self, SettingSources sources)
    {
        string? given = sources.IsGiven("datacenter") ? sources.Text("datacenter") : null;
        if (self is not null && given is not null && given != self.Datacenter)
        {
            throw new ConfigurationException(
                $"--datacenter is {given}{sources.Origin("datacenter")}, but --initial-cluster puts {self.Name} into {self.Datacenter}",
                $"write {self.Name}@{given} in --initial-cluster on every member, or leave --datacenter out"
            );
        }

        // If the list names no datacenter for a member, its datacenter is its own name. We do not pass that default on
        // as a claim: the member may have been added to another datacenter, and then the cluster's record counts.
        return given ?? (self?.Datacenter == self?.Name ? null : self?.Datacenter);
    }

    private static void CheckTimings(TimeSpan heartbeat, TimeSpan election)
    {
        const int Heartbeats = RaftOptionTable.HeartbeatsInElectionTimeout;
        if (election < Heartbeats * heartbeat)
        {
            throw new ConfigurationException(
                $"--election-timeout ({election.TotalMilliseconds} ms) is less than {Heartbeats} heartbeats of {heartbeat.TotalMilliseconds} ms",
                $"set --election-timeout to at least {Heartbeats * heartbeat.TotalMilliseconds}ms, better {2 * Heartbeats * heartbeat.TotalMilliseconds}ms. It is only an upper bound: --heartbeat-interval sets the speed of a failover"
            );
        }
    }

    private static PlacementGoal Goal(SettingSources sources, IReadOnlyList<InitialMember> cluster)
    {
        if (sources.OneOf("placement-goal", "majority", "two-datacenters") == "majority")
        {
            return PlacementGoal.Majority;
        }

        string[] datacenters =
        [
            .. cluster
                .Where(m => m.Role == MemberRole.Voter)
                .Select(m => m.Datacenter)
                .Distinct(StringComparer.Ordinal),
        ];
        return datacenters.Length >= 2
            ? PlacementGoal.TwoDatacenters
            : throw new ConfigurationException(
                "--placement-goal two-datacenters needs voters in two datacenters, and --initial-cluster does not list two",
                "put a voter into another datacenter, or leave the goal out; a running cluster changes its goal with loom config set"
            );
    }

    private static SortedDictionary<string, TimeSpan> Delays(SettingSources sources)
    {
        SortedDictionary<string, TimeSpan> delays = new(StringComparer.Ordinal);
        string text = sources.Text("test-peer-delay");
        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            int equals = part.IndexOf('=', StringComparison.Ordinal);
            if (
                equals <= 0
                || !double.TryParse(
                    part[(equals + 1)..],
                    NumberStyles.AllowDecimalPoint,
                    CultureInfo.InvariantCulture,
                    out double roundTrip
                )
                || roundTrip > 60_000
            )
            {
                throw sources.Bad("test-peer-delay", text, "DC=MS,DC=MS");
            }

            // Both ends delay what they receive, so each adds half of the round trip.
            delays[part[..equals]] = TimeSpan.FromMilliseconds(roundTrip / 2);
        }

        return delays;
    }
}
