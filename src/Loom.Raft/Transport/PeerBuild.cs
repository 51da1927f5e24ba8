using System.Globalization;
using Loom.Platform;
using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>Says which build of Loom has sent a hello, and what that build means by each feature level (rule N2).</summary>
/// <remarks>
/// The layout of a hello cannot grow, because Loom 0.9 must read it. So this travels as the last item in the hello's list
/// of settings. That version skips an item without an equals sign.
/// <code>
/// build VERSION FINGERPRINT...     one fingerprint for each level from the second on, in hexadecimal
/// </code>
/// </remarks>
/// <param name="Version">The version of Loom, for messages.</param>
/// <param name="Fingerprints">The <see cref="FeatureLevel.FingerprintOf"/> of each level from the second on.</param>
internal sealed record PeerBuild(string Version, ulong[] Fingerprints)
{
    private const string Keyword = "build";

    /// <summary>The build of this process.</summary>
    public static PeerBuild Own =>
        new(
            NodeVersion.Text,
            [
                .. Enumerable
                    .Range(FeatureLevel.Second, FeatureLevel.Newest - FeatureLevel.First)
                    .Select(FeatureLevel.FingerprintOf),
            ]
        );

    /// <summary>
    /// Returns the levels of a peer that this build can use with it. They end before the first level that both support
    /// but define differently.
    /// </summary>
    /// <param name="claimed">The levels that the peer says it supports.</param>
    /// <param name="build">The peer's build, or null if it has named none.</param>
    public static ProtocolRange Usable(ProtocolRange claimed, PeerBuild? build)
    {
        for (int level = FeatureLevel.Second; level <= Math.Min(claimed.Newest, FeatureLevel.Newest); level++)
        {
            if (
                build?.Fingerprints.ElementAtOrDefault(level - FeatureLevel.Second) != FeatureLevel.FingerprintOf(level)
            )
            {
                return claimed with { Newest = level - 1 };
            }
        }

        return claimed;
    }

    /// <summary>Reads an item of a hello's list of settings. Returns null if it is a setting, or is malformed.</summary>
    public static PeerBuild? Parse(string item)
    {
        if (item.Split(' ') is not [Keyword, string version, .. string[] texts])
        {
            return null;
        }

        ulong[] fingerprints = new ulong[texts.Length];
        for (int i = 0; i < texts.Length; i++)
        {
            if (!ulong.TryParse(texts[i], NumberStyles.HexNumber, CultureInfo.InvariantCulture, out fingerprints[i]))
            {
                return null;
            }
        }

        return new PeerBuild(version, fingerprints);
    }

    /// <summary>Returns the item that <see cref="Parse"/> reads.</summary>
    public string ToItem() => string.Join(' ', [Keyword, Version, .. Fingerprints.Select(one => $"{one:x16}")]);
}
