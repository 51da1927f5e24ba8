using System.Text;

namespace Loom.Core.Model;

/// <summary>What an <see cref="IndexOperation"/> does. These numbers are stored in the log.</summary>
internal enum IndexAction : byte
{
    /// <summary>Adds the index whose definition is the text. The store then builds it.</summary>
    Define = 0,

    /// <summary>Removes the index at once, however large it is.</summary>
    Drop = 1,

    /// <summary>
    /// Reads and indexes the next records that are older than the index. Only the store sends it, and only below feature level 3.
    /// </summary>
    Build = 2,

    /// <summary>Deletes the next fill keys that dropped indexes of the map have left. Only the store sends it.</summary>
    Sweep = 3,

    /// <summary>Sets <see cref="StoredIndex.UsedAt"/> to the date of the command. Only the store sends it.</summary>
    NoteUse = 4,

    /// <summary>Sets <see cref="StoredIndex.Problem"/> to the text.</summary>
    NoteProblem = 5,

    /// <summary>Sets <see cref="StoredIndex.VerifiedVersion"/>, and clears the problem.</summary>
    NoteVerified = 6,

    /// <summary>Replaces the shape of the map, unless that has changed since the caller read it (<see cref="StoredShape"/>).</summary>
    SetShape = 7,

    /// <summary>
    /// Indexes one record ahead of the build, as a put of its present value would. It does not advance the build. A writer
    /// uses it to show that the record keeps a unique value, and does not take a new one.
    /// </summary>
    IndexRecord = 8,

    /// <summary>
    /// Does what <see cref="Build"/> does, but takes the values of the records from the text, and reads none. Only the store
    /// sends it, from feature level 3 on.
    /// </summary>
    Fill = 9,
}

/// <summary>
/// Changes the store's catalog of indexes and shapes (rules X7 and X8). It travels in a transaction, so it can have conditions. That
/// transaction may hold only such operations, all with the same action.
/// </summary>
/// <param name="Action">What to do.</param>
/// <param name="Map">The name of the map in UTF-8.</param>
/// <param name="Index">The <see cref="IndexDefinition.Id"/> in UTF-8, or the hash of the shape to replace.</param>
internal sealed record IndexOperation(IndexAction Action, ReadOnlyMemory<byte> Map, ReadOnlyMemory<byte> Index)
    : Operation
{
    /// <summary>The max size of a problem in UTF-8. Any writer of a map may note one, at the cost of the index's owner.</summary>
    public const int MaxProblemBytes = 3 * MaxProblemChars;

    /// <summary>The max size of the values in one <see cref="IndexAction.Fill"/>.</summary>
    public const int MaxFillBytes = 512 << 10;

    private const int MaxProblemChars = 1500;

    /// <summary>The definition, the problem or the shape, in UTF-8, or the values of <see cref="IndexAction.Fill"/>.</summary>
    public ReadOnlyMemory<byte> Text { get; init; }

    /// <summary>The keys of the records that a step of a build indexes, or the one key of <see cref="IndexAction.IndexRecord"/>.</summary>
    public KeyRange Records { get; init; }

    /// <summary>The version of the map that has verified the index.</summary>
    public int Version { get; init; }

    /// <summary>Whether apply reads the stored values of <see cref="Records"/>.</summary>
    public bool ReadsRecords => Action is IndexAction.Build or IndexAction.IndexRecord;

    public static IndexOperation Of(IndexAction action, MapKeys map, string id) =>
        new(action, map.Name, Encoding.UTF8.GetBytes(id));

    public static IndexOperation Define(MapKeys map, IndexDefinition definition) =>
        Of(IndexAction.Define, map, definition.Id) with
        {
            Text = definition.Write(),
        };

    public static IndexOperation Problem(MapKeys map, string id, string text) =>
        Of(IndexAction.NoteProblem, map, id) with
        {
            Text = Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, MaxProblemChars)]),
        };
}
