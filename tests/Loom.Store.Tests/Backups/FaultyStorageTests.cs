using System.IO.Pipelines;
using Loom.Store.Backups;
using Loom.Store.Tests.Snapshots;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Backups;

/// <summary>
/// A storage that breaks its contract causes no bad backup in silence, no deletion of the last good backup, no crash of the
/// member, and no hang of its stop.
/// </summary>
internal sealed class FaultyStorageTests : BackupFolderTest
{
    private static readonly LoomBackupSaveOptions Replace = new() { Overwrite = true };

    private static Task Never => new TaskCompletionSource().Task;

    [TestCase("publishes half", "other content than was tested")]
    [TestCase("publishes a flipped bit", "other content than was tested")]
    [TestCase("publishes an older backup", "other content than was tested")]
    [TestCase("publishes nothing", "There is no backup")]
    [TestCase("publishes half and throws", "InvalidOperationException: broken")]
    [TestCase("writes without reading", "before it had read the content")]
    [TestCase("writes an older backup", "just written")]
    [TestCase("asks for the length", "NotSupportedException")]
    [TestCase("does not rewind", "is damaged")]
    [TestCase("opens null", "null in place of a stream")]
    [TestCase("lists paths", "without a folder or prefix")]
    [TestCase("lists nothing", "does not list it")]
    [TestCase("lists no sizes", "does not list it")]
    [TestCase("lists null", "NullReferenceException")]
    [TestCase("cancels itself", "TaskCanceledException")]
    public async Task A_fault_fails_the_backup_and_leaves_only_the_last_good_one(string fault, string message)
    {
        FaultyStorage storage = new();
        await using LoomStore store = await OpenAsync();
        await TakeAsync(store, storage, hour: 0);
        string good = (await storage.NamesAsync()).Single();
        byte[] older = await storage.GetAsync(good);
        await store.PutAsync("b", "2");
        Inject(storage, fault, older);

        Exception? failure = await Assert.CatchAsync(() => TakeAsync(store, storage, hour: 1));

        Assert.That(failure, Is.InstanceOf<IOException>().Or.InstanceOf<LoomException>());
        Assert.That(failure!.Message, Does.Contain(message));
        Assert.That(await storage.NamesAsync(), Is.EqualTo(new[] { good }));
        Assert.That(await storage.GetAsync(good), Is.EqualTo(older));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Short_reads_blocking_writes_and_a_disorderly_listing_do_no_harm()
    {
        FaultyStorage storage = new()
        {
            Open = bytes => new Trickle(bytes),
            ChangeList = all => all.Concat(all).OrderByDescending(entry => entry.Name, StringComparer.Ordinal),
        };
        storage.Write = (name, content) =>
        {
            using MemoryStream copy = new();
            content.CopyTo(copy);
            content.Dispose();
            return storage.StoreAsync(name, copy.ToArray());
        };
        await storage.StoreAsync("notes.txt", Secret);
        await using LoomStore store = await OpenAsync();
        await store.PutAsync("large"u8.ToArray(), new byte[1 << 20]);
        List<string> taken = [];
        for (int hour = 0; hour < 3; hour++)
        {
            taken.Add((await TakeAsync(store, storage, hour)).Path);
        }

        Assert.That((await LoomBackup.ListAsync(storage)).Select(file => file.Path), Is.EqualTo(taken));
        Assert.That(await storage.NamesAsync(), Has.Length.EqualTo(4).And.Member("notes.txt"));
    }

    [Test]
    public async Task A_save_replaces_nothing_unasked_and_deletes_no_backup_that_it_failed_to_replace()
    {
        byte[] first = await BackupAsync("1");
        byte[] second = await BackupAsync("2");
        FaultyStorage storage = new();
        storage.Publish = storage.StoreAsync;
        await LoomBackup.SaveAsync(new MemoryStream(first), storage, "one");

        LoomException? taken = await Assert.ThrowsAsync<LoomException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(second), storage, "one")
        );
        Inject(storage, "publishes nothing", first);
        IOException? unconfirmed = await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(second), storage, "one", Replace)
        );
        Inject(storage, "writes an older backup", first);
        IOException? stale = await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(second), storage, "two")
        );

        Assert.That(taken!.Code, Is.EqualTo(LoomErrorCode.TargetExists));
        Assert.That(unconfirmed!.Message, Does.Contain("is not confirmed"));
        Assert.That(stale!.Message, Does.Contain("just written"));
        Assert.That(await storage.NamesAsync(), Is.EqualTo(new[] { "one" }));
        Assert.That(await storage.GetAsync("one"), Is.EqualTo(first));
    }

    [Test]
    public async Task A_cancelled_save_leaves_nothing([Values("Write", "OpenRead", "Publish", "Delete")] string step)
    {
        byte[] archive = await BackupAsync("1");
        using CancellationTokenSource cancellation = new();
        FaultyStorage storage = new()
        {
            Before = (call, _) => call == step ? cancellation.CancelAsync() : Task.CompletedTask,
        };

        await Assert.CatchAsync<OperationCanceledException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(archive), storage, "one", cancellationToken: cancellation.Token)
        );

        Assert.That(await storage.NamesAsync(), Is.Empty);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_call_that_never_returns_runs_into_the_timeout(
        [Values("List", "Write", "OpenRead", "Read", "Publish")] string step
    )
    {
        byte[] archive = await BackupAsync("1");
        FaultyStorage storage = new()
        {
            Timeout = TimeSpan.FromSeconds(2),
            Before = (call, _) => call == step ? Never : Task.CompletedTask,
            Open = bytes => step == "Read" ? new Pipe().Reader.AsStream() : new MemoryStream(bytes),
        };

        IOException? failure = await Assert.ThrowsAsync<IOException>(() =>
            LoomBackup.SaveAsync(new MemoryStream(archive), storage, "one").WaitAsync(Wait.Timeout)
        );

        Assert.That(failure!.Message, Does.Contain("within the timeout of 2s"));
        Assert.That(await storage.NamesAsync(), Is.Empty);
    }

    /// <summary>The call blocks its thread, and so does its callback for the cancellation.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_serves_and_stops_while_its_storage_blocks(
        [Values("Write", "OpenRead", "Publish")] string step
    )
    {
        TaskCompletionSource blocked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource released = new();
        FaultyStorage storage = new()
        {
            Before = (call, token) =>
            {
                if (call == step)
                {
                    token.Register(released.Task.Wait);
                    blocked.TrySetResult();
                    released.Task.Wait(CancellationToken.None);
                }

                return Task.CompletedTask;
            },
        };
        try
        {
            LoomStore store = await LoomStore.OpenAsync(OptionsWith(storage));
            await store.PutAsync("a", "1");
            await blocked.Task.WaitAsync(Wait.Timeout);
            await store.PutAsync("a", "2");
            Task stop = Task.Run(() => store.DisposeAsync().AsTask());
            await Assert.ThatAsync(() => stop.WaitAsync(Wait.Timeout), Throws.Nothing);
        }
        finally
        {
            released.SetResult();
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_empty_member_whose_storage_throws_is_refused_and_one_whose_storage_hangs_can_be_cancelled()
    {
        FaultyStorage storage = new() { Before = (_, _) => throw new FormatException("broken") };
        LoomException? refusal = await Assert.ThrowsAsync<LoomException>(async () =>
            await LoomStore.OpenAsync(OptionsWith(storage))
        );
        Assert.That(
            refusal,
            ErrorCode
                .Is(LoomErrorCode.CannotOpen)
                .And.Message.Contains("cannot see whether")
                .And.Message.Contains("FormatException: broken")
        );

        using CancellationTokenSource cancellation = new();
        storage.Before = async (_, token) =>
        {
            token.Register(() => throw new FormatException("broken too"));
            await cancellation.CancelAsync();
            await Never;
        };
        async Task OpenMemberAsync() => await LoomStore.OpenAsync(OptionsWith(storage), cancellation.Token);
        await Assert.CatchAsync<OperationCanceledException>(() => OpenMemberAsync().WaitAsync(Wait.Timeout));
    }

    private static void Inject(FaultyStorage storage, string fault, byte[] older)
    {
        switch (fault)
        {
            case "publishes half":
                storage.Publish = (name, bytes) => storage.StoreAsync(name, bytes[..(bytes.Length / 2)]);
                break;
            case "publishes a flipped bit":
                storage.Publish = (name, bytes) => storage.StoreAsync(name, [.. bytes[..^1], (byte)(bytes[^1] ^ 1)]);
                break;
            case "publishes an older backup":
                storage.Publish = (name, _) => storage.StoreAsync(name, older);
                break;
            case "publishes nothing":
                storage.Publish = (_, _) => Task.CompletedTask;
                break;
            case "publishes half and throws":
                storage.Publish = async (name, bytes) =>
                {
                    await storage.StoreAsync(name, bytes[..(bytes.Length / 2)]);
                    throw new InvalidOperationException("broken");
                };
                break;
            case "writes without reading":
                storage.Write = (name, _) => storage.StoreAsync(name, []);
                break;
            case "writes an older backup":
                storage.Write = async (name, content) =>
                {
                    await content.CopyToAsync(Stream.Null);
                    await storage.StoreAsync(name, older);
                };
                break;
            case "asks for the length":
                storage.Write = (name, content) => storage.StoreAsync(name, new byte[content.Length]);
                break;
            case "does not rewind":
                storage.Open = bytes => new MemoryStream(bytes) { Position = bytes.Length };
                break;
            case "opens null":
                storage.Open = _ => null!;
                break;
            case "lists paths":
                storage.ChangeList = all => all.Select(entry => entry with { Name = "backups/" + entry.Name });
                break;
            case "lists nothing":
                storage.ChangeList = _ => [];
                break;
            case "lists no sizes":
                storage.ChangeList = all => all.Select(entry => entry with { SizeBytes = 0 });
                break;
            case "lists null":
                storage.ChangeList = _ => [null!];
                break;
            case "cancels itself":
                storage.Before = (_, _) => throw new TaskCanceledException();
                break;
            default:
                throw new ArgumentException(fault, nameof(fault));
        }
    }

    /// <summary>Saves a backup in the way in which the archive saves a base.</summary>
    private async Task<LoomBackupReport> TakeAsync(LoomStore store, FaultyStorage storage, int hour)
    {
        await using Stream state = await store.Maintenance.OpenBackupAsync();
        return await new BackupSave(new GuardedStorage(storage), $"{hour}.backup")
        {
            Keys = Keys,
            IsNameUnique = true,
            Fill = state.CopyToAsync,
        }.RunAsync(default);
    }

    private static async Task<byte[]> BackupAsync(string value)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync("a", value);
        return await BackupFormatTests.BackupOfAsync(store);
    }

    private LoomOptions OptionsWith(FaultyStorage storage)
    {
        LoomOptions options = Options();
        options.BackupDirectory = "";
        options.BackupStorage = storage;
        return options;
    }

    private async Task<LoomStore> OpenAsync()
    {
        LoomOptions options = Options();
        LoomStore store = ImmediateNode.OpenStore(out _, options);
        await store.PutAsync("a", "1");
        return store;
    }

    /// <summary>Cannot seek, has no length, returns at most 7 bytes for each read, and throws when it is closed.</summary>
    private sealed class Trickle(byte[] bytes) : MemoryStream(bytes)
    {
        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            base.ReadAsync(buffer[..Math.Min(7, buffer.Length)], cancellationToken);

        protected override void Dispose(bool disposing)
        {
            base.Dispose(disposing);
            throw new InvalidOperationException("broken");
        }
    }
}
