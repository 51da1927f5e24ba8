namespace Loom.Orleans;

/// <summary>Where the reminders of grains are kept. All silos need the same prefix.</summary>
public sealed class LoomReminderOptions
{
    /// <summary>The name given to <c>AddKeyedLoom</c>. Default null: the store of <c>AddLoom</c>.</summary>
    public string? StoreName { get; set; }

    /// <summary>Begins each key; not empty. Default <c>orleans/</c>. The service id follows it.</summary>
    public string Prefix { get; set; } = "orleans/";
}
