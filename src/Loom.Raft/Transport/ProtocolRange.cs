using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// The versions of the protocol that a member speaks. They travel in two bytes of the frame of a hello, so a member of
/// any version reads them before it reads the hello.
/// </summary>
internal readonly record struct ProtocolRange(int Least, int Newest)
{
    /// <summary>Of this build.</summary>
    public static ProtocolRange Own => new(FeatureLevel.First, FeatureLevel.Newest);

    /// <summary>What the two speak with each other; 0: they have no version in common.</summary>
    public int With(ProtocolRange other) =>
        Math.Min(Newest, other.Newest) is int common && common >= Math.Max(Least, other.Least) ? common : 0;

    public override string ToString() => Least == Newest ? $"version {Newest}" : $"versions {Least} to {Newest}";
}
