using Loom.Raft.Sessions;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests;

/// <summary>Clients share the table of sessions with the members, and cannot keep those out of it (P6).</summary>
[Category(Tier.Slow)]
internal sealed class ClientSessionsTests
{
    [Test]
    public async Task AMemberWritesWhileClientsOpenMoreSessionsAtOnceThanTheTableHolds()
    {
        string directory = Directory.CreateTempSubdirectory("loom-sessions-").FullName;
        LoomStore store = await LoomStore.OpenAsync(new() { DataDirectory = directory, RequestTimeout = Wait.Timeout });
        await store.PutAsync("key", "before");
        int opened = 0;
        Task flood = Task.WhenAll(Enumerable.Range(0, 3 * SessionTable.MaxSessions).Select(_ => OpenAsync()));
        try
        {
            await Wait.UntilAsync(() => Volatile.Read(ref opened) > SessionTable.MaxSessions);
            for (int i = 0; i < 10; i++)
            {
                await store.PutAsync("key", "beside");
            }

            Assert.That(store.Get("key")!.Version, Is.EqualTo(11));
        }
        finally
        {
            await store.DisposeAsync();
            await flood;
            Directory.Delete(directory, recursive: true);
        }

        async Task OpenAsync()
        {
            try
            {
                while (true)
                {
                    await store.OpenSessionAsync(Guid.NewGuid().ToByteArray());
                    Interlocked.Increment(ref opened);
                }
            }
            catch (Exception closed) when (closed is LoomException or ObjectDisposedException) { }
        }
    }
}
