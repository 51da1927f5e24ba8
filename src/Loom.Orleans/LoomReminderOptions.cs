namespace Loom.Orleans;

/// <summary>Where the reminders of grains are kept. All silos need the same prefix.</summary>
public sealed class LoomReminderOptions
{
    /// <summary>
    /// The name of the store to use, as given to <c>AddKeyedLoom</c>. Default null, for the store of <c>AddLoom</c>.
    /// </summary>
    public string? StoreName { get; set; }

    /// <summary>
    /// The prefix of each key, which the service id follows. It must not be empty. Default <c>orleans/</c>.
    /// </summary>
    public string Prefix { get; set; } = "orleans/";
}
