namespace Loom.Scenarios.Drills;

/// <summary>Flips bits of chosen values in the files of a stopped member.</summary>
internal sealed class Damage(string directory)
{
    private readonly List<(int Key, string Files)> flips = [];

    /// <summary>How many bits <see cref="Write(bool)"/> has flipped. A value may not be in a file yet, or not any more.</summary>
    public int Count { get; private set; }

    public void Flip(int key, bool inLog) => flips.Add((key, inLog ? "0*.log" : "hlog.log.*"));

    public void Write(bool deletesHints)
    {
        foreach (IGrouping<string, int> kind in flips.GroupBy(flip => flip.Files, flip => flip.Key))
        {
            Array.ForEach(Files(kind.Key), file => Write(file, kind));
        }

        Array.ForEach(deletesHints ? Files("hints.*") : [], File.Delete);
    }

    private string[] Files(string pattern) => Directory.GetFiles(directory, pattern, SearchOption.AllDirectories);

    private void Write(string path, IEnumerable<int> keys)
    {
        byte[] bytes = File.ReadAllBytes(path);
        using FileStream file = File.OpenWrite(path);
        foreach (int at in keys.Select(key => bytes.AsSpan().IndexOf(AuditedClients.ValueOf(key))).Where(at => at >= 0))
        {
            file.Position = at + 50;
            file.WriteByte((byte)(bytes[at + 50] ^ 4));
            Count++;
        }
    }
}
