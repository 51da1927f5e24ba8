namespace Loom;

// Opening is in its own file, because the simulator compiles this class without the files and threads that it needs.
public sealed partial class LoomStore
{
    /// <summary>
    /// Opens a store in this process, and recovers its data from the data directory. Dispose of the store to close it.
    /// In an application with a host, use <c>AddLoom</c> instead.
    /// </summary>
    /// <param name="options">The settings. By default the store is a cluster of one member, with its data in
    /// <c>./loom-data</c>.</param>
    /// <param name="cancellationToken">Cancels the opening.</param>
    /// <returns>The open store.</returns>
    /// <remarks>A cluster of one is ready for every call when this returns. A member of a larger cluster does not wait
    /// for the others, so you can start the members in any order. Its writes and linearizable reads wait for a quorum,
    /// each for up to <see cref="LoomOptions.RequestTimeout"/>.
    /// <para>A member that has data serves local reads at once. A new or emptied member refuses them with
    /// <see cref="LoomErrorCode.NotInitialized"/> until it has data, for which <see cref="ReadBarrierAsync"/>
    /// waits.</para></remarks>
    /// <exception cref="LoomException"><see cref="LoomErrorCode.CannotOpen"/> or
    /// <see cref="LoomErrorCode.Corruption"/>. The message names all faults, and what to do.</exception>
    /// <example>
    /// <code>
    /// await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = "data" });
    /// await store.PutAsync("greeting", "hello");
    /// </code>
    /// </example>
    public static async Task<LoomStore> OpenAsync(
        LoomOptions? options = null,
        CancellationToken cancellationToken = default
    ) =>
        new(
            await LoomStoreFactory
                .OpenAsync(options ?? new LoomOptions(), new(), new(), cancellationToken)
                .ConfigureAwait(false)
        );
}
