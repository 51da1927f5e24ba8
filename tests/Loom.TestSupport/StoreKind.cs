namespace Loom.TestSupport;

/// <summary>Each member is a <see cref="LoomStore"/>. It is ready when it knows a leader.</summary>
/// <param name="configure">Changes the options before each start. Their <c>Name</c> says which member starts.</param>
internal class StoreKind(Action<LoomOptions>? configure = null) : MemberKind<LoomStore>
{
    /// <summary>Starts the voters m0 to m2 in the datacenters dc0 to dc2, and waits until they are ready.</summary>
    public static Task<InProcessCluster<LoomStore>> StartThreeAsync(Action<LoomOptions>? configure = null) =>
        new StoreKind(configure).StartClusterAsync(ClusterLayout.OfVoters(3));

    public override Task<LoomStore> StartAsync(ClusterLayout layout, string name) =>
        LoomStore.OpenAsync(OptionsOf(layout, name));

    public override Task WaitUntilReadyAsync(LoomStore member) =>
        Wait.UntilAsync(() => !member.Status.Raft.Leader.IsNone);

    public override ValueTask StopAsync(LoomStore member) => member.DisposeAsync();

    public override bool IsLeader(LoomStore member) => member.Status.IsLeader;

    protected LoomOptions OptionsOf(ClusterLayout layout, string name)
    {
        LoomOptions options = new() { RequestTimeout = TimeSpan.FromMinutes(1) };
        layout.Configure(options, name);
        configure?.Invoke(options);
        return options;
    }
}
