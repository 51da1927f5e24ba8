using System.Text;
using Loom.Raft.Platform;

namespace Loom.Raft.DataDirectory;

/// <summary>
/// The file DIRECTORY/forgotten. A running member writes it when it learns that its directory is out of date, and so
/// has lost votes or acknowledged entries. No later start takes part in the cluster with this directory (rule E1).
/// <code>
/// u32 magic "LMFG" | u16 version = 1 | u16 length of the text | u32 CRC-32C of all but itself
/// text, UTF-8: which member noticed what
/// </code>
/// </summary>
internal static class ForgottenMark
{
    public const string FileName = "forgotten";
    private const int MaxText = 4096;

    // "LMFG"
    private static readonly SmallFileFormat Format = new(0x47464D4C, version: 1);

    /// <summary>
    /// Writes the file that marks a data directory as out of date, with a text that says what was noticed. The file is
    /// durable on return.
    /// </summary>
    public static void Write(IFileSystem files, string directory, string what)
    {
        byte[] text = Encoding.UTF8.GetBytes(what);
        text = text.Length > MaxText ? text[..MaxText] : text;
        try
        {
            SmallFile.Replace(files, directory, FileName, Format.Seal(text, extra: text.Length));
        }
        catch (NoSpaceException)
        {
            // The file's name alone is the mark, and an empty file needs no free block.
            using IFile empty = files.Open($"{directory}/{FileName}", create: true);
            empty.Flush();
            files.FlushDirectory(directory);
        }
    }

    /// <summary>
    /// Throws if the directory has the file that marks it as out of date, whether that file is intact or not.
    /// </summary>
    /// <exception cref="CorruptionException">The directory has the mark.</exception>
    public static void RequireNone(IFileSystem files, string directory)
    {
        if (SmallFile.Read(files, $"{directory}/{FileName}", SmallFileFormat.HeadBytes + MaxText) is not { } bytes)
        {
            return;
        }

        bool intact =
            Format.IsIntact(bytes) && bytes.Length == SmallFileFormat.HeadBytes + SmallFileFormat.ExtraOf(bytes);
        throw OutOfDate(
            directory,
            intact
                ? Encoding.UTF8.GetString(bytes.AsSpan(SmallFileFormat.HeadBytes))
                : "it says that this directory is out of date, in words that are damaged or found no space"
        );
    }

    /// <summary>Returns the error for a directory that is out of date, with advice for the operator.</summary>
    public static CorruptionException OutOfDate(string path, string what) =>
        new(
            path,
            $"{path} is out of date: {what}. This directory must not vote or count any more: move it away and let the member join again with an empty one."
        );
}
