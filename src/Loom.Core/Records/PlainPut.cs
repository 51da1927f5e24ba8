namespace Loom.Core.Records;

/// <summary>The put of a typed value under a plain key. It serializes the value at once, so the caller may change it afterwards.</summary>
/// <remarks>It is a struct, so that the put of a new object allocates nothing for the check of stale objects.</remarks>
internal readonly struct PlainPut<T>
{
    private readonly Writer writer;
    private readonly T value;
    private readonly ILoomSerializer<T> serializer;
    private readonly byte[] bytes;
    private readonly byte[] key;
    private readonly RecordOrigin? origin;

    public PlainPut(Writer writer, string key, T value)
    {
        this.writer = writer;
        this.value = value;
        serializer = StoreJson.OfPlainKey<T>(writer.Store);
        bytes = serializer.WriteRecord(value);
        this.key = KeyText.Bytes(key);
        origin = RecordOrigins.Of(writer.Store, this.key, value);
    }

    public Task<Revision> SendAsync(LeaseId lease, CancellationToken ct) =>
        origin is { } read ? SendIfCurrentAsync(read, lease, ct) : writer.Keys.PutAsync(key, bytes, lease, ct);

    public async Task<Revision> SendAsync(TimeSpan timeToLive, CancellationToken ct)
    {
        writer.ThrowIfInTransaction();
        PlainPut<T> put = this;
        return await SharedLeases
            .WriteAsync(writer.Store, "", timeToLive, lease => put.SendAsync(lease, ct), ct)
            .ConfigureAwait(false);
    }

    private async Task<Revision> SendIfCurrentAsync(RecordOrigin read, LeaseId lease, CancellationToken ct)
    {
        PlainPut<T> put = this;
        CommitLoop loop = writer.Loop with { Key = key };
        Revision written = await loop.RunAsync(AddAsync, ct).ConfigureAwait(false);
        RecordOrigins.Note(writer.Store, key, value, bytes, written);
        return written;

        async ValueTask AddAsync(LoomTransaction t) =>
            t.Add(
                await PlainRecords
                    .ReplaceAsync(t.Reader, put.key, put.bytes, lease, read, put.serializer)
                    .ConfigureAwait(false)
            );
    }
}
