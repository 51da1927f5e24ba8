namespace Loom;

/// <summary>
/// How keys of the store become configuration. Values are UTF-8 text; they are read from this process's replica, so no
/// network call is made and no quorum is needed, and what others change arrives by a watch: added, changed and deleted
/// keys, a transaction's at once.
/// </summary>
/// <remarks>
/// <b>Start.</b> A replica that is cut off gives what it knows, and follows when it is back. A store that serves
/// nothing (closed, failed, or without a state yet) is an error of the load, unless <see cref="Optional"/>.
/// <b>Values that are no text.</b> At the load an error that names the key (LOOM1072); in a later change that key keeps
/// its last value, or stays absent, everything else is taken over, and <see cref="OnError"/> is told.
/// <b>Listeners that throw</b> (a change token's callback, an option's validation) end nothing: the data is taken over,
/// <see cref="OnError"/> is told (LOOM1072), and the next change is followed.
/// Keys that differ only in case are one to configuration: the one that is last in key order counts.
/// </remarks>
public sealed class LoomConfigurationOptions
{
    private LoomConfigurationOptions(string prefix) => Prefix = prefix;

    /// <summary>What the keys begin with; not part of the configuration's keys.</summary>
    public string Prefix { get; }

    /// <summary>What stands for <c>:</c> in the store's keys. Default <c>/</c>.</summary>
    public char Separator { get; set; } = '/';

    /// <summary>
    /// A store that serves nothing gives an empty configuration, which is filled when it does (it is asked once a
    /// second). Default false: the load throws.
    /// </summary>
    public bool Optional { get; set; }

    /// <summary>
    /// For a store that a host opens. A member whose cluster has not formed yet, or that is new, has no keys. By
    /// default the host starts all the same: its port opens, the health check <c>loom-ready</c> is unhealthy, and the
    /// keys come as a change. True: no other service starts before the keys are there. That is for hosts without a
    /// port, whose members are all started at once. Default false.
    /// </summary>
    public bool WaitForFirstLoad { get; set; }

    /// <summary>
    /// Called with each error after the load, because configuration has no log of its own. Closing the store is no
    /// error. It runs on the thread that follows the store, and exceptions that it throws are ignored. Default null.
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
