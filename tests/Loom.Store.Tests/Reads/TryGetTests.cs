using System.Buffers;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>A get into the caller's buffer, on real records.</summary>
internal sealed class TryGetTests
{
    private static readonly byte[] Key = "key"u8.ToArray();
    private string root = "";
    private LoomStore store = null!;

    [SetUp]
    public async Task OpenAsync()
    {
        root = Directory.CreateTempSubdirectory("loom-get-").FullName;
        store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = root, MaxRequestBytes = 4 << 20 });
    }

    [TearDown]
    public async Task CloseAsync()
    {
        await store.DisposeAsync();
        Directory.Delete(root, recursive: true);
    }

    [Test]
    public async Task Values_of_every_size_are_appended()
    {
        foreach (int bytes in (int[])[256, 0, 20_000, 3 << 20, 1])
        {
            byte[] written = new byte[bytes];
            new Random(bytes).NextBytes(written);
            Revision at = await store.PutAsync(Key, written);
            ArrayBufferWriter<byte> value = new();
            value.Write(Key);
            Assert.That((store.TryGet(Key, value, out Revision revision), revision), Is.EqualTo((true, at)));
            Assert.That(value.WrittenSpan.SequenceEqual([.. Key, .. written]), Is.True, $"{bytes} bytes");
        }
    }

    [Test]
    public async Task A_deleted_key_an_empty_key_and_a_closed_store_write_nothing()
    {
        ArrayBufferWriter<byte> value = new();
        await store.PutAsync(Key, Key);
        await store.DeleteAsync(KeyRange.Single(Key));
        Assert.That(
            (store.TryGet(Key, value, out Revision revision), revision),
            Is.EqualTo((false, default(Revision)))
        );
        Assert.That(() => store.TryGet(default, value, out _), Throws.InstanceOf<LoomException>());
        await store.DisposeAsync();
        Assert.That(() => store.TryGet(Key, value, out _), Throws.InstanceOf<ObjectDisposedException>());
        Assert.That(value.WrittenCount, Is.Zero);
    }

    [Test]
    public async Task It_allocates_nothing()
    {
        await store.PutAsync(Key, new byte[16_000 - Key.Length]);
        ArrayBufferWriter<byte> value = new();
        long least = long.MaxValue;
        for (int i = 0; i < 10; i++)
        {
            value.ResetWrittenCount();
            long before = GC.GetAllocatedBytesForCurrentThread();
            store.TryGet(Key, value, out _);
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.That(least, Is.Zero);
    }

    [Test]
    public async Task A_buffer_may_read_the_store_itself()
    {
        byte[] other = "two"u8.ToArray();
        await store.PutAsync(Key, Key);
        await store.PutAsync(other, other);
        ArrayBufferWriter<byte> value = new();
        void ReadOther() => store.TryGet(other, new ArrayBufferWriter<byte>(), out _);
        ReadOther();
        store.TryGet(Key, new ActingWriter(value, ReadOther), out _);
        Assert.That(value.WrittenSpan.ToArray(), Is.EqualTo(Key));
    }

    private sealed class ActingWriter(IBufferWriter<byte> inner, Action act) : IBufferWriter<byte>
    {
        public void Advance(int count) => inner.Advance(count);

        public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

        public Memory<byte> GetMemory(int sizeHint = 0)
        {
            act();
            return inner.GetMemory(sizeHint);
        }
    }
}
