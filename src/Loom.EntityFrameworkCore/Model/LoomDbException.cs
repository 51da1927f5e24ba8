using System.Data.Common;
using Microsoft.EntityFrameworkCore.Update;

namespace Loom.EntityFrameworkCore;

/// <summary>
/// An error of the database. <c>SaveChanges</c> throws it as the inner exception of a <c>DbUpdateException</c>. Queries,
/// <c>ExecuteUpdate</c>, <c>ExecuteDelete</c> and <c>Commit</c> throw it directly.
/// </summary>
public sealed class LoomDbException : DbException
{
    internal LoomDbException(string sqlState, string message, Exception? inner = null)
        : base($"{sqlState}: {message}", inner)
    {
        SqlState = sqlState;
        Text = message;
    }

    /// <summary>The code that PostgreSQL has for the same error. <see cref="LoomSqlStates"/> lists the codes.</summary>
    public override string SqlState { get; }

    /// <summary>Whether nothing was applied, and the same work may succeed if you run it again.</summary>
    public override bool IsTransient =>
        SqlState
            is LoomSqlStates.SerializationFailure
                or LoomSqlStates.DeadlockDetected
                or LoomSqlStates.LockNotAvailable
                or LoomSqlStates.CannotConnectNow;

    /// <summary>The table whose rule a write has broken, or null.</summary>
    public string? TableName { get; internal init; }

    /// <summary>The column whose rule a write has broken, or null.</summary>
    public string? ColumnName { get; internal init; }

    /// <summary>The key, index or foreign key that a write has broken, such as <c>IX_Users_Email</c>, or null.</summary>
    public string? ConstraintName { get; internal init; }

    /// <summary>The message without its code.</summary>
    internal string Text { get; }

    /// <summary>The entries of the row that has broken a rule in <c>SaveChanges</c>, or null.</summary>
    internal IReadOnlyList<IUpdateEntry>? Entries { get; set; }
}
