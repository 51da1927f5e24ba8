using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Loom.Core.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom;

/// <summary>
/// Adds features such as maps and leader services to a store in a host. <c>AddLoom</c> returns it, and other packages
/// extend it.
/// </summary>
public sealed partial class LoomBuilder
{
    internal LoomBuilder(IServiceCollection services, string? name = null)
    {
        Services = services;
        Name = name;
    }

    /// <summary>The services that the store was added to.</summary>
    public IServiceCollection Services { get; }

    /// <summary>The name that <c>AddKeyedLoom</c> gave the store, or null for the store of <c>AddLoom</c>.</summary>
    public string? Name { get; }

    /// <summary>
    /// Finds this builder's store in a host that was built. Extensions use it, so they work with every store.
    /// </summary>
    /// <param name="provider">The services of the host.</param>
    public ILoomStore GetStore(IServiceProvider provider) => StoreIn(provider, Name);

    /// <summary>Throws if a callback that sets options is async. It is meant for the authors of extensions.</summary>
    /// <remarks>
    /// An async lambda compiles as an Action. What it sets after its first await would come too late.
    /// </remarks>
    /// <exception cref="ArgumentException">The callback is async.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static void ThrowIfAsync(Delegate? configure)
    {
        // A native program may have no metadata of the method.
        if (
            RuntimeFeature.IsDynamicCodeSupported
            && configure?.Method.IsDefined(typeof(AsyncStateMachineAttribute), inherit: false) == true
        )
        {
            throw new ArgumentException(
                "The callback that sets the options is async, and Loom cannot await it. Nothing was added. Await the values first, then set them in a plain callback.",
                nameof(configure)
            );
        }
    }

    /// <summary>
    /// Adds work that one process of the fleet does at a time: the leader of the election with this name. You may add
    /// several services, each under a name of its own.
    /// </summary>
    /// <remarks>
    /// The work starts when the host has started and this process is elected. If the leader dies, another process takes
    /// over after <see cref="LeaderServiceOptions.TimeToLive"/> and a tenth more. If it shuts down gracefully, another
    /// takes over at once. The election has the same queue as <c>etcdctl elect NAME</c>.
    /// </remarks>
    /// <param name="name">The name of the election, which must be the same in every process. No other election's name
    /// may start with it and a <c>/</c>.</param>
    /// <param name="configure">Changes the settings.</param>
    /// <typeparam name="T">The service. The parameters of its constructor are injected.</typeparam>
    public LoomBuilder AddLeaderService<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T
    >(string name, Action<LeaderServiceOptions>? configure = null)
        where T : class, ILeaderService
    {
        ThrowIfAsync(configure);
        ArgumentException.ThrowIfNullOrEmpty(name);
        LeaderServiceOptions options = new();
        configure?.Invoke(options);
        options.Check();
        Services.AddSingleton<IHostedService>(provider => new LeaderServiceRunner<T>(
            GetStore(provider),
            provider,
            name,
            options,
            provider.GetService<ILoggerFactory>()
        )
        {
            Opened = OpenedOf(provider),
        });
        return this;
    }

    /// <summary>
    /// Adds the keys under a prefix to the host's configuration, and keeps them up to date. With the prefix
    /// <c>config/</c>, the key <c>config/Logging/Level</c> becomes the setting <c>Logging:Level</c>.
    /// </summary>
    /// <remarks>
    /// The settings are there once the store is open, which is after the host was built and before hosted services
    /// start. What is read while the host is built comes from its other sources. So the host listens only after a large
    /// store has loaded, unless the source is <see cref="LoomConfigurationOptions.Optional"/>. A member that has no
    /// data yet gets the settings later (<see cref="LoomConfigurationOptions.WaitForFirstLoad"/>). See
    /// <see cref="LoomConfigurationOptions"/> for what happens to values that cannot be read, and without a quorum.
    /// </remarks>
    /// <param name="configuration">The host's configuration, such as <c>builder.Configuration</c>.</param>
    /// <param name="prefix">The prefix of the keys, with its separator, such as <c>config/</c>. An empty prefix selects
    /// all keys.</param>
    /// <param name="configure">Changes the settings.</param>
    public LoomBuilder AddConfiguration(
        IConfigurationBuilder configuration,
        string prefix,
        Action<LoomConfigurationOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(configuration);
        StoreConfigurationSource source = new(LoomConfigurationOptions.Create(prefix, configure));
        configuration.Add(source);
        Services.AddKeyedSingleton(StoreServices.KeyOf(Name), source);
        return this;
    }

    internal static ILoomStore StoreIn(IServiceProvider provider, string? name) =>
        name is null ? provider.GetRequiredService<ILoomStore>() : provider.GetRequiredKeyedService<ILoomStore>(name);

    internal Task OpenedOf(IServiceProvider provider) => OpeningOf(provider)?.Opened ?? Task.CompletedTask;

    private IStoreOpening? OpeningOf(IServiceProvider provider) =>
        provider.GetKeyedService<IStoreOpening>(StoreServices.KeyOf(Name));
}
