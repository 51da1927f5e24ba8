namespace Loom.Store.Model;

/// <summary>How flags and reports treat an option.</summary>
[Flags]
internal enum OptionTraits
{
    None = 0,

    /// <summary>
    /// The flag's text is not simply the option's value, so the node has its own code to describe and parse the flag.
    /// </summary>
    OwnParser = 1,

    /// <summary>
    /// All members should have the same value, and <c>loom doctor</c> warns if they differ. Options that depend on the
    /// machine do not have this trait.
    /// </summary>
    Alike = 2,

    /// <summary>Reports leave the value out, because users attach them to bug reports.</summary>
    Secret = 4,

    // These give the unit of a number that is passed to the flag without one.
    InBytes = 8,
    InMilliseconds = 16,
    InSeconds = 32,

    /// <summary>The option describes a member's place in its cluster, which an observer does not have.</summary>
    OfMembership = 64,

    /// <summary>The members decide the value for the whole cluster, and an observer follows it.</summary>
    OfCluster = 128,

    /// <summary>The option is about files that must outlive the process. An observer keeps none, so it refuses it.</summary>
    KeepsFiles = 256,
}
