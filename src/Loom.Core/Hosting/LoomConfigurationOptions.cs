namespace Loom;

/// <summary>
/// Settings for how keys of the store become configuration. Values are UTF-8 text. They are read from this process's
/// replica, which needs no network call and no quorum. A watch then delivers added, changed and deleted keys, those of
/// one transaction together.
/// </summary>
/// <remarks>
/// <para><b>Start.</b> A replica that is cut off returns what it has, and catches up when it is back. If the store
/// serves no reads, because it is closed, has failed or has no data yet, the load throws unless <see cref="Optional"/>
/// is set.</para>
/// <para><b>Values that are no text.</b> The first load throws an error that names the key (LOOM1072). In a later
/// change, that key keeps its last value or stays absent, all other keys are updated, and <see cref="OnError"/> is
/// called.</para>
/// <para><b>Listeners that throw</b>, such as a change token's callback or an option's validation, stop nothing. The
/// data is updated, <see cref="OnError"/> is called (LOOM1072), and later changes still arrive.</para>
/// <para>Keys that differ only in case are one key of the configuration. The last of them in key order counts.</para>
/// </remarks>
public sealed class LoomConfigurationOptions
{
    private LoomConfigurationOptions(string prefix) => Prefix = prefix;

    /// <summary>The prefix of the keys in the store. It is not part of the configuration's keys.</summary>
    public string Prefix { get; }

    /// <summary>The character that stands for <c>:</c> in the store's keys. The default is <c>/</c>.</summary>
    public char Separator { get; set; } = '/';

    /// <summary>
    /// Whether a store that serves no reads yields an empty configuration in place of an error. The store is then asked
    /// once a second, and the configuration is filled when it responds. The default is false, so the load throws.
    /// </summary>
    /// <remarks>It also lets a host start and listen while a large store loads. The keys then arrive as a change.</remarks>
    public bool Optional { get; set; }

    /// <summary>
    /// Whether no other service of the host starts before the keys are loaded. It applies to a store that a host opens.
    /// Set it for hosts without a port whose members are all started at once. The default is false.
    /// </summary>
    /// <remarks>
    /// A member that is new, or whose cluster has not formed yet, has no keys. By default the host starts all the same:
    /// its port opens, the health check <c>loom-ready</c> is unhealthy, and the keys arrive later as a change.
    /// </remarks>
    public bool WaitForFirstLoad { get; set; }

    /// <summary>
    /// An optional callback for each error after the load, because configuration has no log of its own. Closing the
    /// store is no error. The callback runs on the thread that follows the store, and exceptions that it throws are
    /// ignored.
    /// </summary>
    public Action<LoomException>? OnError { get; set; }

    internal static LoomConfigurationOptions Create(string prefix, Action<LoomConfigurationOptions>? configure)
    {
        LoomBuilder.ThrowIfAsync(configure);
        ArgumentNullException.ThrowIfNull(prefix);
        LoomConfigurationOptions options = new(prefix);
        configure?.Invoke(options);
        return options;
    }
}
