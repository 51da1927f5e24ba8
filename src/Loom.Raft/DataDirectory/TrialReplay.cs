namespace Loom.Raft.DataDirectory;

/// <summary>Says when a <see cref="VersionCheck"/> replays the log in memory, which loads the whole state.</summary>
internal enum TrialReplay
{
    /// <summary>The caller makes a verified replay of its own, which changes no file.</summary>
    Never,

    /// <summary>Only if another build has applied the log. A verified replay follows, but that one changes files.</summary>
    OfOtherBuild,

    /// <summary>No other replay follows.</summary>
    Always,
}
