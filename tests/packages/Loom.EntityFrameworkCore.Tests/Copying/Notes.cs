using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Loom.EntityFrameworkCore.Tests.Copying;

/// <summary>A model of one table that refers to itself, to which a test can add.</summary>
internal sealed class Notes(DbContextOptionsBuilder options, Action<ModelBuilder>? more = null)
    : DbContext(
        options
            .ReplaceService<IModelCacheKeyFactory, Notes.ModelKeys>()
            .ConfigureWarnings(warnings => warnings.Ignore(CoreEventId.ManyServiceProvidersCreatedWarning))
            .Options
    )
{
    public DbSet<Note> All => Set<Note>();

    private Action<ModelBuilder>? More => more;

    public static Notes OnSqlite(string file, Action<ModelBuilder>? more = null) =>
        new(new DbContextOptionsBuilder().UseSqlite($"Data Source={file};Pooling=False"), more);

    public static Notes OnLoom(ILoomStore store, Action<ModelBuilder>? more = null) =>
        new(new DbContextOptionsBuilder().UseLoom(store), more);

    /// <summary>Fills SQLite with a chain of notes, in which each refers to the next.</summary>
    public async Task FillAsync(int count)
    {
        await Database.EnsureCreatedAsync();
        await Database.ExecuteSqlAsync(
            $"""
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count})
            INSERT INTO "All" (Id, Text, NextId) SELECT i, 'note ' || i, nullif(i + 1, {count} + 1) FROM n
            """
        );
    }

    public Task<int> CountIntactAsync() =>
        All.CountAsync(note => note.Text == "note " + note.Id && note.NextId == note.Id + 1);

    protected override void OnModelCreating(ModelBuilder modelBuilder)
    {
        modelBuilder.Entity<Note>().HasOne<Note>().WithMany().HasForeignKey(note => note.NextId);
        more?.Invoke(modelBuilder);
    }

    internal sealed class Note
    {
        public int Id { get; set; }
        public string Text { get; set; } = "";
        public int? NextId { get; set; }
    }

    private sealed class ModelKeys : IModelCacheKeyFactory
    {
        public object Create(DbContext context, bool designTime) => (((Notes)context).More, designTime);
    }
}

/// <summary>Calls a function before the copy goes on, which <see cref="Progress{T}"/> would not.</summary>
internal sealed class AtEachStep(Action<LoomCopyProgress> call) : IProgress<LoomCopyProgress>
{
    public void Report(LoomCopyProgress value) => call(value);
}
