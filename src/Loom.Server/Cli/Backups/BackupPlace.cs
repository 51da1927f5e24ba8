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

    /// <summary>Returns the storage and the name of a backup. For a folder or a prefix, the name is empty.</summary>
    public static async Task<(LoomBackupStorage Storage, string Name)> OfStateAsync(
        string text,
        CancellationToken token
    )
    {
        if (!IsUrl(text))
        {
            return Directory.Exists(text) ? (new BackupFolder(text), "") : OfOne(text);
        }

        _ = Parsed(() => S3Url.Parse(text));
        return await LoomS3Storage.LocateAsync(text, token);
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
