namespace Loom.EntityFrameworkCore.Translation;

/// <summary>The options of a context that change how its queries are translated.</summary>
internal interface IQueryOptions
{
    bool LikeIgnoresCase { get; }
}
