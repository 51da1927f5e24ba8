using Loom.Raft.Model;

namespace Loom.Raft.Transport;

/// <summary>
/// The oldest and the newest protocol version that a member speaks. They travel in two bytes of the frame's header, so
/// a member of any version can read them before it decodes the hello.
/// </summary>
internal readonly record struct ProtocolRange(int Least, int Newest)
{
    /// <summary>The versions that this build speaks.</summary>
    public static ProtocolRange Own => new(FeatureLevel.First, FeatureLevel.Newest);

    /// <summary>Returns the newest version that both sides speak, or 0 if they have none in common.</summary>
    public int With(ProtocolRange other) =>
        Math.Min(Newest, other.Newest) is int common && common >= Math.Max(Least, other.Least) ? common : 0;

    public override string ToString() => Least == Newest ? $"version {Newest}" : $"versions {Least} to {Newest}";
}
