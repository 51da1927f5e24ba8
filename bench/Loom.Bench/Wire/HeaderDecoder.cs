using System.Text;

namespace Loom.Bench.Wire;

/// <summary>Reads the headers and trailers of responses (RFC 7541), for the two fields that say how a call went.</summary>
internal sealed class HeaderDecoder
{
    private const int EntryOverhead = 32;

    private static readonly string[] StaticNames = (
        ":authority :method :method :path :path :scheme :scheme :status :status :status :status :status :status :status "
        + "accept-charset accept-encoding accept-language accept-ranges accept access-control-allow-origin age allow "
        + "authorization cache-control content-disposition content-encoding content-language content-length "
        + "content-location content-range content-type cookie date etag expect expires from host if-match "
        + "if-modified-since if-none-match if-range if-unmodified-since last-modified link location max-forwards "
        + "proxy-authenticate proxy-authorization range referer refresh retry-after server set-cookie "
        + "strict-transport-security transfer-encoding user-agent vary via www-authenticate"
    ).Split(' ');

    /// <summary>The newest first.</summary>
    private readonly List<(string Name, string Value)> table = [];
    private int size;
    private int most = 4096;

    /// <summary>Of the last block; null: it had none.</summary>
    public string? GrpcStatus { get; private set; }

    public string? GrpcMessage { get; private set; }

    public void Read(ReadOnlySpan<byte> block)
    {
        GrpcStatus = GrpcMessage = null;
        while (!block.IsEmpty)
        {
            byte first = block[0];
            if (first >= 0x80)
            {
                Note(Entry(Number(ref block, 7)));
            }
            else if (first >= 0x40)
            {
                (string Name, string Value) field = Literal(ref block, 6);
                table.Insert(0, field);
                size += SizeOf(field);
                Evict();
                Note(field);
            }
            else if (first >= 0x20)
            {
                most = Number(ref block, 5);
                Evict();
            }
            else
            {
                Note(Literal(ref block, 4));
            }
        }
    }

    private void Note((string Name, string Value) field)
    {
        if (field.Name == "grpc-status")
        {
            GrpcStatus = field.Value;
        }
        else if (field.Name == "grpc-message")
        {
            GrpcMessage = field.Value;
        }
    }

    private void Evict()
    {
        while (size > most && table.Count > 0)
        {
            size -= SizeOf(table[^1]);
            table.RemoveAt(table.Count - 1);
        }
    }

    private static int SizeOf((string Name, string Value) field) =>
        field.Name.Length + field.Value.Length + EntryOverhead;

    /// <summary>The values of the static table say nothing of a call, so they are not kept here.</summary>
    private (string Name, string Value) Entry(int index) =>
        index <= StaticNames.Length ? (StaticNames[index - 1], "") : table[index - StaticNames.Length - 1];

    private (string Name, string Value) Literal(ref ReadOnlySpan<byte> block, int prefix)
    {
        int index = Number(ref block, prefix);
        string name = index == 0 ? Text(ref block) : Entry(index).Name;
        return (name, Text(ref block));
    }

    private static int Number(ref ReadOnlySpan<byte> block, int prefix)
    {
        int limit = (1 << prefix) - 1;
        int value = block[0] & limit;
        block = block[1..];
        if (value < limit)
        {
            return value;
        }

        for (int shift = 0; ; shift += 7)
        {
            byte next = block[0];
            block = block[1..];
            value += (next & 127) << shift;
            if (next < 128)
            {
                return value;
            }
        }
    }

    private static string Text(ref ReadOnlySpan<byte> block)
    {
        bool isHuffman = block[0] >= 0x80;
        int length = Number(ref block, 7);
        ReadOnlySpan<byte> bytes = block[..length];
        block = block[length..];
        return isHuffman ? Huffman.Decode(bytes) : Encoding.ASCII.GetString(bytes);
    }
}
