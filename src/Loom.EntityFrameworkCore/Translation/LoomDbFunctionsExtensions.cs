using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Microsoft.EntityFrameworkCore;

/// <summary>The functions that Loom adds to <c>EF.Functions</c>. They have the names of Npgsql's, so that ported code compiles.</summary>
/// <remarks>They are generic so that a project which also references Npgsql still compiles. It then calls Npgsql's, which Loom runs too.</remarks>
public static class LoomDbFunctionsExtensions
{
    /// <summary>Matches a text with a pattern of LIKE, and ignores case.</summary>
    public static bool ILike<TText>(this DbFunctions functions, TText matchExpression, string pattern) =>
        throw new InvalidOperationException(CoreStrings.FunctionOnClient(nameof(ILike)));

    /// <summary>Matches a text with a pattern of LIKE that has an escape character of its own, and ignores case.</summary>
    public static bool ILike<TText>(
        this DbFunctions functions,
        TText matchExpression,
        string pattern,
        string escapeCharacter
    ) => throw new InvalidOperationException(CoreStrings.FunctionOnClient(nameof(ILike)));
}
