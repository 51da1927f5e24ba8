namespace Loom.Store.Model;

/// <summary>How flags and reports treat an option.</summary>
[Flags]
internal enum OptionTraits
{
    None = 0,

    /// <summary>The flag's text is not simply the value, so the node describes and parses this flag by hand.</summary>
    OwnParser = 1,

    /// <summary>The doctor warns if members differ in it. Options that suit a machine may differ.</summary>
    Alike = 2,

    /// <summary>Reports leave it out, because bug reports carry them.</summary>
    Secret = 4,

    // The unit of a flag's number that is written without one.
    InBytes = 8,
    InMilliseconds = 16,
    InSeconds = 32,
}
