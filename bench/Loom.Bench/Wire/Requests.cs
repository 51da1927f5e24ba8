using System.Buffers;
using System.Buffers.Text;
using Google.Protobuf;
using Loom.Bench.Cluster;
using Loom.Etcd.Protos;
using Compare = Loom.Etcd.Protos.Compare;

namespace Loom.Bench.Wire;

/// <summary>
/// What the calls of an operation look like. Each client has one request that was encoded beforehand, and writes the
/// digits of the next key into it; only a compare-and-set is encoded each time, as it carries what was read before.
/// </summary>
internal abstract class Requests(LoadSpec spec)
{
    protected LoadSpec Spec => spec;

    public abstract string Path { get; }

    /// <summary>A response that is shorter does not hold what was asked for.</summary>
    public virtual int LeastResponse => 1;

    public static Requests Of(LoadSpec spec) =>
        spec.Operation switch
        {
            "put" => new Puts(spec),
            "get" or "sget" or "range" or "page" => new Ranges(spec),
            "cas" => new CompareAndSets(spec),
            _ => throw new ArgumentException($"no operation '{spec.Operation}'"),
        };

    /// <summary>The request for a key, in the client's last one where that can be.</summary>
    public abstract byte[] Next(byte[]? last, int key);

    /// <summary>Looks at a whole response.</summary>
    public virtual void Note(int key, ReadOnlySpan<byte> result) { }

    /// <summary>The key of a client's call: the clients walk through all of them in steps.</summary>
    public static int KeyOf(int client, long call, int keys) =>
        (int)((uint)((client * 7919L) + (call * 104729L)) % (uint)keys);

    /// <summary>Writes a key in place of the one that the request was encoded with.</summary>
    public static void WriteKey(byte[] request, int at, int key) =>
        Utf8Formatter.TryFormat(key, request.AsSpan(at + "key-".Length), out _, new StandardFormat('D', 11));

    private sealed class Puts(LoadSpec spec) : Requests(spec)
    {
        private readonly byte[] template = GrpcMessage.Frame(
            new PutRequest { Key = EtcdApiPeer.Key(0), Value = ByteString.CopyFrom(new byte[spec.ValueSize]) }
        );

        public override string Path => "/etcdserverpb.KV/Put";

        public override byte[] Next(byte[]? last, int key)
        {
            byte[] request = last ?? [.. template];
            WriteKey(request, template.AsSpan().IndexOf("key-"u8), key);
            return request;
        }
    }

    private sealed class Ranges(LoadSpec spec) : Requests(spec)
    {
        private const int PageSize = 100;
        private readonly bool isPage = spec.Operation == "page";
        private readonly byte[] template = GrpcMessage.Frame(
            spec.Operation switch
            {
                // The range ends where the page does: etcd counts all that is in a range, also behind the limit.
                "page" => new RangeRequest { Key = EtcdApiPeer.Key(0), RangeEnd = EtcdApiPeer.Key(0) },
                "range" => new RangeRequest
                {
                    Key = EtcdApiPeer.Key(0),
                    RangeEnd = ByteString.CopyFrom(0),
                    Limit = PageSize,
                },
                _ => new RangeRequest { Key = EtcdApiPeer.Key(0), Serializable = spec.Operation == "sget" },
            }
        );

        public override string Path => "/etcdserverpb.KV/Range";

        public override int LeastResponse => (isPage ? Math.Min(PageSize, Spec.Keys) : 1) * Spec.ValueSize;

        public override byte[] Next(byte[]? last, int key)
        {
            byte[] request = last ?? [.. template];
            int first = isPage ? Math.Min(key, Math.Max(0, Spec.Keys - PageSize)) : key;
            WriteKey(request, template.AsSpan().IndexOf("key-"u8), first);
            if (isPage)
            {
                WriteKey(request, template.AsSpan().LastIndexOf("key-"u8), first + PageSize);
            }

            return request;
        }
    }

    /// <summary>A put if nobody wrote since this load last saw the key, else a read of it.</summary>
    private sealed class CompareAndSets(LoadSpec spec) : Requests(spec)
    {
        private readonly long[] seen = new long[spec.Keys];
        private readonly ByteString value = ByteString.CopyFrom(new byte[spec.ValueSize]);

        public override string Path => "/etcdserverpb.KV/Txn";

        public override byte[] Next(byte[]? last, int key)
        {
            ByteString name = EtcdApiPeer.Key(key);
            return GrpcMessage.Frame(
                new TxnRequest
                {
                    Compare =
                    {
                        new Compare
                        {
                            Key = name,
                            Target = Compare.Types.CompareTarget.Mod,
                            Result = Compare.Types.CompareResult.Equal,
                            ModRevision = Volatile.Read(ref seen[key]),
                        },
                    },
                    Success =
                    {
                        new RequestOp
                        {
                            RequestPut = new PutRequest { Key = name, Value = value },
                        },
                    },
                    Failure = { new RequestOp { RequestRange = new RangeRequest { Key = name } } },
                }
            );
        }

        public override void Note(int key, ReadOnlySpan<byte> result)
        {
            TxnResponse response = TxnResponse.Parser.ParseFrom(result);
            long modified =
                response.Succeeded ? response.Header.Revision
                : response.Responses[0].ResponseRange.Kvs is [var pair, ..] ? pair.ModRevision
                : 0;
            Volatile.Write(ref seen[key], modified);
        }
    }
}
