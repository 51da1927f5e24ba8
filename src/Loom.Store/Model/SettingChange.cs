namespace Loom.Administration;

/// <summary>What a change of a cluster setting has done, or what it would do if this is a preview.</summary>
public sealed record SettingChange
{
    internal SettingChange(string oldValue, string newValue, string effect)
    {
        OldValue = oldValue;
        NewValue = newValue;
        Effect = effect;
    }

    /// <summary>The value that this member used before the change.</summary>
    public string OldValue { get; }

    /// <summary>The value that all members use after the change.</summary>
    public string NewValue { get; }

    /// <summary>
    /// The consequences as text for people, such as which history is dropped and which writes are refused.
    /// </summary>
    public string Effect { get; }
}
