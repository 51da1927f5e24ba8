using System.Text;

namespace Loom.Bench.Wire;

/// <summary>
/// The request headers of gRPC calls on one connection (RFC 7541), as Go's client sends them: in full the first time,
/// and one byte for each field from then on.
/// </summary>
/// <param name="authority">Host and port.</param>
/// <param name="tableSize">What the server keeps, in bytes; below HTTP/2's default every call has its fields in full.</param>
internal sealed class HeaderEncoder(string authority, int tableSize)
{
    private const int DefaultTable = 4096;
    private const int StaticEntries = 61;
    private readonly Dictionary<(string, string), int> sent = [];
    private bool isFirst = true;
    private (string Path, byte[] Block) last = ("", []);

    public ReadOnlySpan<byte> Encode(string path)
    {
        if (ReferenceEquals(last.Path, path))
        {
            return last.Block;
        }

        int before = sent.Count;
        List<byte> block = [];
        if (isFirst && tableSize < DefaultTable)
        {
            block.Add(0x20);
        }

        isFirst = false;

        // POST and http are in the table that everyone has.
        block.AddRange([0x83, 0x86]);
        foreach (
            (string name, string value) in (IEnumerable<(string, string)>)
                [
                    (":path", path),
                    (":authority", authority),
                    ("content-type", "application/grpc"),
                    ("user-agent", "loom-bench"),
                    ("te", "trailers"),
                ]
        )
        {
            Field(block, name, value);
        }

        // What was just added to the table has other bytes the next time.
        last = (sent.Count == before ? path : "", [.. block]);
        return last.Block;
    }

    private void Field(List<byte> block, string name, string value)
    {
        if (sent.TryGetValue((name, value), out int number))
        {
            block.Add((byte)(0x80 | (StaticEntries + sent.Count - number)));
            return;
        }

        bool isKept = tableSize >= DefaultTable;
        block.Add((byte)(isKept ? 0x40 : 0x00));
        Text(block, name);
        Text(block, value);
        if (isKept)
        {
            sent.Add((name, value), sent.Count);
        }
    }

    private static void Text(List<byte> block, string text)
    {
        if (text.Length < 127)
        {
            block.Add((byte)text.Length);
        }
        else
        {
            block.Add(127);
            int rest = text.Length - 127;
            for (; rest >= 128; rest >>= 7)
            {
                block.Add((byte)(rest | 128));
            }

            block.Add((byte)rest);
        }

        block.AddRange(Encoding.ASCII.GetBytes(text));
    }
}
