using System.Globalization;
using System.Text;
using Loom.Platform;

namespace Loom.Server.Cli.Shell;

/// <summary>The processes of a Linux machine at one moment.</summary>
internal sealed class ProcessTable
{
    private ProcessTable(List<Entry> all) => All = all;

    /// <summary>One process of this Linux machine, with its parent.</summary>
    /// <param name="Id">The process id.</param>
    /// <param name="Parent">The process id of its parent.</param>
    /// <param name="HasEnded">Whether it has ended, and only waits for its parent to take its exit code.</param>
    public readonly record struct Entry(int Id, int Parent, bool HasEnded);

    public IReadOnlyList<Entry> All { get; }

    public static ProcessTable Read()
    {
        List<Entry> all = [];
        foreach (string directory in Directory.EnumerateDirectories(NativeCalls.Processes))
        {
            if (
                int.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out int id)
                && Status(id) is [string state, string parent, ..]
            )
            {
                all.Add(new Entry(id, int.Parse(parent, CultureInfo.InvariantCulture), state is "Z" or "X"));
            }
        }

        return new ProcessTable(all);
    }

    /// <summary>
    /// Returns whether this process is in the foreground of a terminal, and so receives keys such as Ctrl-C. On systems
    /// other than Linux, it returns whether standard input is a terminal.
    /// </summary>
    public static bool IsInForeground() =>
        NativeCalls.IsLinux
            ? Status(Environment.ProcessId) is [_, _, string group, _, _, string foreground, ..] && group == foreground
            : !Console.IsInputRedirected;

    /// <summary>Returns whether a process was started with this <c>NAME=value</c> in its environment.</summary>
    public static bool HasVariable(int id, string variable) =>
        Text(id, "environ").Split('\0').Contains(variable, StringComparer.Ordinal);

    /// <summary>
    /// Returns the processes for which <paramref name="isRoot"/> is true, and all their descendants, with parents
    /// first.
    /// </summary>
    public List<Entry> Families(Func<Entry, bool> isRoot)
    {
        ILookup<int, Entry> children = All.ToLookup(entry => entry.Parent);
        List<Entry> found = [.. All.Where(isRoot)];
        HashSet<int> known = [.. found.Select(entry => entry.Id)];
        for (int i = 0; i < found.Count; i++)
        {
            found.AddRange(children[found[i].Id].Where(child => known.Add(child.Id)));
        }

        return found;
    }

    /// <summary>
    /// Returns the fields of a process's <c>stat</c> file that follow its name. The name may hold any character.
    /// </summary>
    private static string[] Status(int id)
    {
        string line = Text(id, "stat");
        return line[(line.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
    }

    private static string Text(int id, string file)
    {
        try
        {
            string path = Path.Combine(NativeCalls.Processes, id.ToString(CultureInfo.InvariantCulture), file);
            return Encoding.Latin1.GetString(File.ReadAllBytes(path));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The process has ended, or belongs to another user.
            return "";
        }
    }
}
