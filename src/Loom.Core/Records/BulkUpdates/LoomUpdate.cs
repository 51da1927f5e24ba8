namespace Loom;

/// <summary>Has the name that you pass to <c>UpdateInStepsAsync</c> for an update that may run any number of times.</summary>
public static class LoomUpdate
{
    /// <summary>
    /// Declares that an update is safe to apply twice to a record, as <c>record =&gt; record</c> is, or setting a property
    /// to a fixed value. Loom stores no position for it, so each call starts at the first record.
    /// </summary>
    /// <remarks>No name of an application can equal it, because such a name cannot start with a dot.</remarks>
    public const string Idempotent = ".idempotent";
}
