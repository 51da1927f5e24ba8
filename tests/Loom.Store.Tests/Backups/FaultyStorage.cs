using System.Runtime.CompilerServices;

namespace Loom.Store.Tests.Backups;

/// <summary>The in-memory storage of the documentation, of which a test can replace each method. It uses only the public API.</summary>
internal sealed class FaultyStorage(string location = "memory://backups") : LoomBackupStorage(location)
{
    /// <summary>Has the files, and behaves well.</summary>
    public OwnStorageTests.MemoryBackupStorage Inner { get; } = new();

    /// <summary>Runs at the start of each call, and gets the name of the method without "Async".</summary>
    public Func<string, CancellationToken, Task> Before { get; set; } = (_, _) => Task.CompletedTask;

    public Func<List<LoomBackupStorageEntry>, IEnumerable<LoomBackupStorageEntry>> ChangeList { get; set; } =
        all => all;

    public Func<byte[], Stream> Open { get; set; } = bytes => new MemoryStream(bytes);

    public Func<string, Stream, Task>? Write { get; set; }

    /// <summary>Runs before a file is deleted.</summary>
    public Func<string, Task> Delete { get; set; } = _ => Task.CompletedTask;

    /// <summary>Gets the final name, and the content of the temporary file.</summary>
    public Func<string, byte[], Task>? Publish { get; set; }

    public async Task<string[]> NamesAsync() =>
        [.. (await EntriesAsync()).Select(entry => entry.Name).Order(StringComparer.Ordinal)];

    public Task StoreAsync(string name, byte[] bytes) => Inner.WriteAsync(name, new MemoryStream(bytes), default);

    public async Task<byte[]> GetAsync(string name)
    {
        await using MemoryStream file = (MemoryStream)await Inner.OpenReadAsync(name, default);
        return file.ToArray();
    }

    public override async IAsyncEnumerable<LoomBackupStorageEntry> ListAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        await Before("List", cancellationToken);
        foreach (LoomBackupStorageEntry entry in ChangeList(await EntriesAsync()))
        {
            yield return entry;
        }
    }

    public override async Task<Stream> OpenReadAsync(string name, CancellationToken cancellationToken)
    {
        await Before("OpenRead", cancellationToken);
        return Open(await GetAsync(name));
    }

    public override async Task WriteAsync(string name, Stream content, CancellationToken cancellationToken)
    {
        await Before("Write", cancellationToken);
        await (Write?.Invoke(name, content) ?? Inner.WriteAsync(name, content, cancellationToken));
    }

    public override async Task PublishAsync(
        string temporaryName,
        string name,
        bool overwrite,
        CancellationToken cancellationToken
    )
    {
        await Before("Publish", cancellationToken);
        await (
            Publish?.Invoke(name, await GetAsync(temporaryName))
            ?? Inner.PublishAsync(temporaryName, name, overwrite, cancellationToken)
        );
    }

    public override async Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        await Before("Delete", cancellationToken);
        await Delete(name);
        await Inner.DeleteAsync(name, cancellationToken);
    }

    private async Task<List<LoomBackupStorageEntry>> EntriesAsync()
    {
        List<LoomBackupStorageEntry> entries = [];
        await foreach (LoomBackupStorageEntry entry in Inner.ListAsync(CancellationToken.None))
        {
            entries.Add(entry);
        }

        return entries;
    }
}
