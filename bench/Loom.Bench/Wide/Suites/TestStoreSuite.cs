using Loom.Bench.Wide.Records;
using Loom.Testing;
using Microsoft.Data.Sqlite;

namespace Loom.Bench.Wide.Suites;

/// <summary>What each unit test of an application pays for its store, beside SQLite in memory.</summary>
internal sealed class TestStoreSuite : Suite
{
    public override IEnumerable<Case> Cases =>
        [
            new(
                "open-test-store",
                "opens a store with a map and two indexes, inserts ten records, lists them, and closes it"
            )
            {
                TestStore = OnLoomAsync,
                Sqlite = call => Task.FromResult<object?>(OnSqlite(call)),
            },
        ];

    private static IEnumerable<Note> NotesOf(Call call) =>
        Enumerable.Range(call.Number, 10).Select(number => Item.Create<Note>(number, records: 1000));

    private static async Task<object?> OnLoomAsync(Call call)
    {
        await using LoomTestStore test = new();
        LoomMap<Guid, Note> notes = new MapTable<Note>(test.Store, "notes").Map;
        foreach (Note note in NotesOf(call))
        {
            await notes.InsertAsync(note.Id, note);
        }

        return await notes.OrderBy(note => note.Created).ToListAsync();
    }

    private static List<Note> OnSqlite(Call call)
    {
        using SqliteConnection connection = new("Data Source=:memory:");
        connection.Open();
        using SqliteCommand command = connection.CreateCommand();
        command.CommandText = """
            CREATE TABLE notes (id TEXT PRIMARY KEY, title TEXT, status INTEGER, owner INTEGER, created TEXT, amount INTEGER);
            CREATE INDEX by_created ON notes (created);
            CREATE INDEX by_owner ON notes (owner)
            """;
        command.ExecuteNonQuery();

        string[] names = ["$id", "$title", "$status", "$owner", "$created", "$amount"];
        command.CommandText = $"INSERT INTO notes VALUES ({string.Join(", ", names)})";
        foreach (Note note in NotesOf(call))
        {
            command.Parameters.Clear();
            command.Parameters.AddRange(names.Zip(note.ToRow(), (name, value) => new SqliteParameter(name, value)));
            command.ExecuteNonQuery();
        }

        command.CommandText = "SELECT * FROM notes ORDER BY created";
        using SqliteDataReader rows = command.ExecuteReader();
        List<Note> notes = [];
        while (rows.Read())
        {
            Note note = new();
            note.Read(rows);

            // SQLite stores a time without its kind.
            note.Created = DateTime.SpecifyKind(note.Created, DateTimeKind.Utc);
            notes.Add(note);
        }

        return notes;
    }
}
