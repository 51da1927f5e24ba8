namespace Loom.Administration;

/// <summary>What a change of a cluster setting has done, or what it would do if this is a preview.</summary>
public sealed record SettingChange
{
    /// <summary>The value that this member used before the change.</summary>
    public required string OldValue { get; init; }

    /// <summary>The value that all members use after the change.</summary>
    public required string NewValue { get; init; }

    /// <summary>
    /// The consequences as text for people, such as which history is dropped and which writes are refused.
    /// </summary>
    public required string Effect { get; init; }
}
