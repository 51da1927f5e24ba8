using Loom.Core.Options;
using Loom.Store.Model;
using Loom.Store.Options;

namespace Loom.Server.Configuration;

/// <summary>
/// Reads the settings that make a node an observer, and refuses the settings that only a member can use.
/// </summary>
internal static class ObserverSettings
{
    // Each reason holds for the rows with a trait, and for some flags that only the node has.
    private static readonly (string Why, OptionTraits Trait, string[] OwnFlags)[] OfMembers =
    [
        (
            "an observer is in no list of members, and has no peer port and no vote",
            OptionTraits.OfMembership,
            ["form-with-standbys", "initial-advertise-peer-urls"]
        ),
        (
            "an observer follows the settings of its cluster",
            OptionTraits.OfCluster,
            [AutoCompactionText.Mode, AccessSettings.RootPassword, AccessSettings.RootPasswordFile]
        ),
        ("an observer keeps no file when it stops", OptionTraits.KeepsFiles, []),
    ];

    /// <summary>
    /// Returns the peer URLs of <c>--seeds</c> if the node is an observer, or an empty list if it is a member.
    /// </summary>
    /// <exception cref="ConfigurationException">The settings mix an observer and a member.</exception>
    public static IReadOnlyList<string> ReadSeeds(SettingSources sources)
    {
        IReadOnlyList<string> seeds = PeerUrl.CheckAll("--seeds", sources.Text("seeds"));
        if (!sources.IsOn("observer"))
        {
            // Without this check the node would form a cluster of one, and take writes that no member sees.
            return seeds.Count == 0
                ? seeds
                : throw new ConfigurationException(
                    $"--seeds is given{sources.Origin("seeds")}, but only an observer has seeds",
                    "add --observer; a member lists the others in --initial-cluster instead"
                );
        }

        if (seeds.Count == 0)
        {
            throw new ConfigurationException(
                $"--observer is given{sources.Origin("observer")} without --seeds",
                "name the peer URLs of some members, such as --seeds http://10.0.1.1:2380,http://10.0.2.1:2380"
            );
        }

        RefuseSettingsOfMembers(sources);
        RequireDirectoryForCertificates(sources);
        return seeds;
    }

    private static void RefuseSettingsOfMembers(SettingSources sources)
    {
        foreach ((string why, OptionTraits trait, string[] ownFlags) in OfMembers)
        {
            IEnumerable<string> names = StoreOptionTable
                .All.Where(row => row.Has(trait))
                .Select(row => row.Flag!)
                .Concat(ownFlags);
            if (names.FirstOrDefault(sources.IsGiven) is { } name)
            {
                throw new ConfigurationException(
                    $"--{name} is given{sources.Origin(name)}, but {why}",
                    $"give --{name} to the members only"
                );
            }
        }
    }

    private static void RequireDirectoryForCertificates(SettingSources sources)
    {
        string[] switches = ["auto-tls", "peer-auto-tls"];
        if (switches.FirstOrDefault(sources.IsOn) is { } name && !sources.IsGiven("data-dir"))
        {
            throw new ConfigurationException(
                $"--{name} keeps its certificate in the data directory, and this observer has none",
                "name a directory with --data-dir; the certificate stays there"
            );
        }
    }
}
