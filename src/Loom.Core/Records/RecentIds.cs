namespace Loom.Core.Records;

/// <summary>
/// The ids of the last records of a load, to find two records with one key. A load may be larger than memory, so the
/// oldest ids are forgotten.
/// </summary>
internal sealed class RecentIds
{
    /// <summary>The memory for ids. It holds more than 100,000 numbers or GUIDs.</summary>
    private const int MaxBytes = 16 << 20;

    private readonly HashSet<string> ids = [];
    private readonly Queue<string> order = [];
    private long bytes;

    /// <summary>Adds an id, and returns false if it is there already.</summary>
    public bool TryAdd(string id)
    {
        if (!ids.Add(id))
        {
            return false;
        }

        order.Enqueue(id);
        bytes += SizeOf(id);
        while (bytes > MaxBytes)
        {
            string oldest = order.Dequeue();
            ids.Remove(oldest);
            bytes -= SizeOf(oldest);
        }

        return true;
    }

    private static int SizeOf(string id) => 64 + (id.Length * sizeof(char));
}
