using System.CommandLine;
using Loom.Platform;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// The options of <c>loom recover</c> that concern the archive. None is needed as a rule, because each data directory
/// remembers the place of its archive and its key file.
/// </summary>
internal sealed class RecoverArchives
{
    private readonly Option<string?> place = new("--archive")
    {
        HelpName = "place",
        Description = "the folder or the s3:// URL of the cluster's archive [the one that the directories remember]",
    };
    private readonly Option<bool> without = new("--without-archive")
    {
        Description = "the archive is lost for good, or its writes are not wanted",
    };
    private readonly BackupKeyOption key;

    public RecoverArchives(Command command)
    {
        command.AddOptions(place, without);
        key = new(command, "decrypt the archive and encrypt the backup with this file, and not the remembered one");
    }

    /// <summary>Returns these flags as the operator has given them, to repeat in the next command.</summary>
    public string Given(ParseResult parsed, CommandSession session) =>
        string.Concat(
            parsed.GetValue(place) is { } named ? $" --archive {ShellWord.Of(named)}" : "",
            parsed.GetValue(without) ? " --without-archive" : "",
            key.Path(parsed, session) is { } file ? $" --backup-key-file {ShellWord.Of(file)}" : ""
        );

    /// <summary>Examines the archives that this machine can reach, and adds those of the reports.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="session">The session.</param>
    /// <param name="directories">All directories, with the local ones first.</param>
    /// <param name="localCount">How many of them are local.</param>
    /// <param name="reported">The archives in the reports of other machines.</param>
    /// <param name="isCopy">Whether the operator only wants to read a directory. It then takes no archive unasked.</param>
    public async Task<List<SurvivingArchive>> ExamineAsync(
        ParseResult parsed,
        CommandSession session,
        IReadOnlyList<LoomSurvivor> directories,
        int localCount,
        IEnumerable<SurvivingArchive> reported,
        bool isCopy
    )
    {
        string? named = parsed.GetValue(place);
        if (named is not null && parsed.GetValue(without))
        {
            throw CommandException.Usage("--archive and --without-archive contradict each other", "leave one out");
        }

        ulong cluster = directories.Select(one => one.ClusterId).FirstOrDefault(id => id != 0);
        if (cluster == 0 || parsed.GetValue(without) || (isCopy && named is null))
        {
            return [];
        }

        string? givenKey = key.Path(parsed, session);
        IEnumerable<ArchiveNote> notes = named is null
            ? directories.Take(localCount).Select(one => one.Archive).OfType<ArchiveNote>()
            : [new ArchiveNote(named, RememberedKeyFile(directories) ?? "")];
        List<SurvivingArchive> archives = [];
        foreach (ArchiveNote note in notes.DistinctBy(one => one.Place))
        {
            ArchiveNote withKey = note with { KeyFile = givenKey ?? note.KeyFile };
            archives.Add(await SurvivingArchive.ExamineAsync(withKey, Open, cluster, session.CancellationToken));
        }

        // An operator who names the place has said where the archive is that another machine could not read.
        archives.AddRange(reported.Where(one => named is null || one.HasState));
        return archives;
    }

    /// <summary>Returns the key file that encrypts the backup of a recovery, or "" if the cluster encrypted none.</summary>
    /// <exception cref="CommandException">The cluster had a key file, and it is not here.</exception>
    public string KeyFile(ParseResult parsed, CommandSession session, IReadOnlyList<LoomSurvivor> directories)
    {
        if (key.Path(parsed, session) is { } given)
        {
            return given;
        }

        string? remembered = RememberedKeyFile(directories);
        if (remembered is not null && !File.Exists(remembered))
        {
            throw CommandException.Failure(
                $"nothing was changed: this cluster encrypts its backups, and its key file {remembered} is not here",
                "name your copy with --backup-key-file FILE. If all copies are lost, make a new one: loom backup key FILE"
            );
        }

        return remembered ?? "";
    }

    private static string? RememberedKeyFile(IEnumerable<LoomSurvivor> directories) =>
        directories
            .Select(one => one.Archive?.KeyFile)
            .Where(file => !string.IsNullOrEmpty(file))
            .OrderByDescending(File.Exists)
            .FirstOrDefault();

    private static LoomBackupStorage Open(string place) =>
        BackupPlace.IsUrl(place) || !place.Contains("://", StringComparison.Ordinal)
            ? BackupPlace.OfMany(place)
            : throw new IOException("Only the application knows this storage. Download its files into a folder.");
}
