namespace Loom.Raft.Options;

/// <summary>
/// One option in a table of options, which is the only place of its default, its bounds and its help. The properties,
/// their checks, the keys of configuration, the node's flags and the pages of documentation are made from it.
/// </summary>
/// <param name="Name">The property that holds the option.</param>
/// <param name="DefaultText">The default, for readers.</param>
/// <param name="Help">What the option is, in one line.</param>
internal record OptionEntry(string Name, string DefaultText, string Help)
{
    /// <summary>Which values are allowed; empty: all.</summary>
    public virtual string Bounds => "";
}
