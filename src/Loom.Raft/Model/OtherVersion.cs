namespace Loom.Raft.Model;

/// <summary>
/// Describes bytes that are intact, but that this version of Loom cannot use because another one wrote them. They must
/// never be treated as damage, because a member repairs or replaces what is damaged (decision 0030).
/// </summary>
/// <param name="Fact">What was found, as a sentence without its full stop.</param>
/// <param name="IsOlder">
/// True for a format that is older than this version's. Each version reads the formats of all earlier releases, so only
/// a development build can have written it.
/// </param>
internal sealed record OtherVersion(string Fact, bool IsOlder = false)
{
    /// <summary>The advice for data that is older than the first release.</summary>
    public const string OlderAdvice =
        "A development build older than Loom 0.9 wrote it, and no release can read it. Use that build to export the data.";

    /// <summary>Returns the error for a file, or a part of one, whose format has another number than this version's.</summary>
    /// <param name="what">The path of the file, or the words for the part.</param>
    /// <param name="found">The number of its format.</param>
    /// <param name="known">The number of the newest format that this version reads.</param>
    public static RaftException OfFormat(string what, int found, int known) =>
        new OtherVersion(
            $"{what} has format {found}, which is {(found < known ? "older" : "newer")} than format {known} of this version of Loom",
            IsOlder: found < known
        ).ToError();

    /// <summary>Returns the error for data of a cluster whose feature level this version does not support.</summary>
    public static RaftException OfLevel(string what, int level) =>
        new OtherVersion(
            $"{what} has the feature level {level}, which is newer than level {FeatureLevel.Newest} of this version of Loom"
        ).ToError();

    /// <summary>Returns the error for a caller that does not know which version wrote the bytes.</summary>
    public RaftException ToError() =>
        new(
            RaftErrorCode.CannotOpen,
            $"{Fact}. {(IsOlder ? OlderAdvice : "Use the version of Loom that wrote it, or a later one.")}"
        )
        {
            OtherVersion = this,
        };
}
