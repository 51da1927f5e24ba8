using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Loom.AspNetCore.Doctor;
using Loom.Server.Cli.Shell;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Holds the text files of a bug report in memory until all are there, and a list of what is missing.
/// </summary>
/// <param name="now">The time at which the report is collected.</param>
internal sealed class ReportArchive(DateTimeOffset now)
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    private readonly SortedDictionary<string, string> files = new(StringComparer.Ordinal);
    private readonly HashSet<string> folders = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<string> missing = [];

    public IReadOnlyCollection<string> Files => files.Keys;

    /// <summary>The parts of the bug report that could not be collected, each with the reason.</summary>
    public IReadOnlyList<string> Missing => missing;

    public void Add(string name, string text) => files[name] = text;

    public void Add(string name, OutputMode mode, Action<DataWriter> write)
    {
        using StringWriter text = new();
        write(new DataWriter(text, mode, isTerminal: false));
        Add(name, text.ToString());
    }

    public void Miss(string what, string why) => missing.Add($"{what}: {why.ReplaceLineEndings(" ")}");

    /// <summary>
    /// Returns a new, unique folder name below <paramref name="parent"/>. The given name may hold any character, and
    /// may equal an earlier one.
    /// </summary>
    public string NewFolder(string parent, string name)
    {
        string safe = string.Concat(name.Take(64).Select(c => char.IsAsciiLetterOrDigit(c) || c == '-' ? c : '_'));
        string folder = $"{parent}/{safe}";
        for (int number = 2; !folders.Add(folder); number++)
        {
            folder = $"{parent}/{safe}-{number}";
        }

        return folder;
    }

    /// <summary>Writes a .tar.gz that only its owner may read. A failure leaves no partial file.</summary>
    public void Save(string path, bool replace)
    {
        string unfinished = $"{path}.{Path.GetRandomFileName()}";
        try
        {
            using (FileStream file = BackupFile.CreatePrivate(unfinished))
            {
                Write(file);
            }

            File.Move(unfinished, path, replace);
        }
        finally
        {
            if (File.Exists(unfinished))
            {
                File.Delete(unfinished);
            }
        }
    }

    private void Write(Stream file)
    {
        using GZipStream zipped = new(file, CompressionLevel.Optimal, leaveOpen: true);
        using TarWriter tar = new(zipped, leaveOpen: true);
        foreach ((string name, string text) in files.Prepend(KeyValuePair.Create("README.txt", Readme())))
        {
            using MemoryStream content = new(Encoding.UTF8.GetBytes(text));
            tar.WriteEntry(
                new PaxTarEntry(TarEntryType.RegularFile, "loom-debug/" + name)
                {
                    DataStream = content,
                    Mode = Private,
                    ModificationTime = now,
                }
            );
        }
    }

    private string Readme()
    {
        using StringWriter text = new();
        text.WriteLine($"Collected by loom debug collect at {Words.Date(now)}, with:");
        VersionText.Write(text);
        text.WriteLine();
        text.WriteLine("This archive holds no keys, values, passwords, tokens or private keys.");
        text.WriteLine("It does hold names of members, addresses, paths, settings and subjects of certificates.");
        text.WriteLine();
        text.WriteLine(missing.Count == 0 ? "Everything was collected." : "Not collected:");
        missing.ForEach(line => text.WriteLine("- " + line));
        return text.ToString();
    }
}
