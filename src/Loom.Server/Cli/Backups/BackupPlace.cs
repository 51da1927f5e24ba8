using Loom.S3;
using Loom.Store.Backups;

namespace Loom.Server.Cli.Backups;

/// <summary>Turns a command's argument, which is a path or an S3 URL, into a backup storage and a name in it.</summary>
internal static class BackupPlace
{
    public static bool IsUrl(string text) => text.StartsWith(S3Url.Scheme, StringComparison.Ordinal);

    /// <summary>Returns the storage for a folder or an S3 prefix, which holds many backups.</summary>
    public static LoomBackupStorage OfMany(string text) =>
        IsUrl(text) ? Parsed(() => new LoomS3Storage(text)) : new BackupFolder(text);

    /// <summary>Returns the storage and the name of one backup, which is a file or an S3 object.</summary>
    public static (LoomBackupStorage Storage, string Name) OfOne(string text) =>
        !IsUrl(text) ? (BackupFolder.Anywhere, text)
        : Parsed(() => LoomS3Storage.OfObject(text)) is (var storage, { Length: > 0 } name) ? (storage, name)
        : throw CommandException.Usage(
            "the URL names no object",
            "write s3://BUCKET/PREFIX/NAME; loom backup list shows the names"
        );

    /// <summary>
    /// Returns the path of the newest backup if the text names a folder or an S3 prefix, and otherwise the text itself.
    /// <c>Doubt</c> is a warning about that choice, or null.
    /// </summary>
    public static async Task<(string Path, string? Doubt)> NewestAsync(
        string text,
        LoomBackupKeys? keys,
        CancellationToken cancellationToken
    )
    {
        if (IsUrl(text) ? await IsObjectAsync(text, cancellationToken) : !Directory.Exists(text))
        {
            return (text, null);
        }

        IReadOnlyList<LoomBackupFile> files = await LoomBackup.ListAsync(OfMany(text), keys, cancellationToken);
        return BackupListing.Newest(files) is { } newest
            ? (newest.Path, BackupListing.Doubt(files, newest))
            : throw CommandException.Failure(
                $"{text} holds no backup",
                $"name the {(IsUrl(text) ? "--backup-url" : "--backup-dir")} of a member"
            );
    }

    private static async Task<bool> IsObjectAsync(string url, CancellationToken cancellationToken)
    {
        (LoomBackupStorage storage, string name) = Parsed(() => LoomS3Storage.OfObject(url));
        try
        {
            // Some servers show a prefix as an empty object.
            return name.Length > 0 && await storage.GetSizeAsync(name, cancellationToken) > 0;
        }
        catch (FileNotFoundException)
        {
            return false;
        }
    }

    private static T Parsed<T>(Func<T> parse)
    {
        try
        {
            return parse();
        }
        catch (FormatException exception)
        {
            throw CommandException.Usage("the URL cannot be used", exception.Message);
        }
    }
}
