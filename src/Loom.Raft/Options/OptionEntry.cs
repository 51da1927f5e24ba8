namespace Loom.Raft.Options;

/// <summary>
/// Describes one option in a table of options. The table is the only place that defines the option's default, bounds
/// and help. The properties, their validation, the configuration keys, the node's flags and the documentation are all
/// derived from it.
/// </summary>
/// <param name="Name">The name of the property that holds the option.</param>
/// <param name="DefaultText">The default value, as it is shown to users.</param>
/// <param name="Help">A description of the option, in one line.</param>
internal record OptionEntry(string Name, string DefaultText, string Help)
{
    /// <summary>A text that says which values are allowed. It is empty if all are.</summary>
    public virtual string Bounds => "";
}
