using System.Text;
using Loom.Platform;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/loom-version, which names the version of Loom that last opened the directory. A version that cannot
/// read the other files tells the operator to use that one (rule L13).
/// </summary>
/// <remarks>
/// It is one line of UTF-8, because every version must be able to read it. It only goes into messages, so a start does
/// without it. Loom 0.9 neither writes nor reads it.
/// </remarks>
internal static class VersionFile
{
    public const string FileName = "loom-version";
    private const int MaxBytes = 128;

    /// <summary>Records this version, unless the file names it already or the disk is full.</summary>
    public static void Write(IFileSystem files, string directory)
    {
        if (Read(files, directory) == NodeVersion.Text)
        {
            return;
        }

        try
        {
            SmallFile.Replace(files, directory, FileName, Encoding.UTF8.GetBytes(NodeVersion.Text + "\n"));
        }
        catch (NoSpaceException)
        {
            // A member must start on a full disk (rule S6). The next start tries again.
        }
    }

    /// <summary>Returns the error for a directory of another version, with the version to use.</summary>
    public static RaftException Refusal(IFileSystem files, string directory, OtherVersion found)
    {
        string advice = found.IsOlder
            ? OtherVersion.OlderAdvice
            : Read(files, directory) switch
            {
                null => "Use the version of Loom that wrote it, or a later one.",
                string writer when writer == NodeVersion.Text =>
                    $"Another build of Loom {writer} wrote it. Use that build, or a later one.",
                string writer => $"Loom {writer} wrote it. Use that version, or a later one.",
            };
        return RaftException.CannotOpen(
            $"Loom {NodeVersion.Text} cannot use the data directory {directory}. {found.Fact}. That is not damage, and no file was changed. {advice}"
        );
    }

    private static string? Read(IFileSystem files, string directory)
    {
        byte[] bytes = SmallFile.Read(files, $"{directory}/{FileName}", MaxBytes) ?? [];
        string text = Encoding.UTF8.GetString(bytes).Trim();
        return text.Length > 0 && text.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '+')
            ? text
            : null;
    }
}
