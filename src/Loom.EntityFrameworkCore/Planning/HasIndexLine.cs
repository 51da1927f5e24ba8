using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Writes the line for <c>OnModelCreating</c> that adds an index.</summary>
internal static class HasIndexLine
{
    /// <summary>Returns the line for the columns that belong to one entity with the last, or null if it has no property.</summary>
    public static string? Of(TableColumn[] columns)
    {
        IProperty[] all =
        [
            .. columns
                .Select(one => one.Source.PropertyMappings is [var first, ..] ? first.Property : null)
                .OfType<IProperty>(),
        ];
        if (all.Length == 0)
        {
            return null;
        }

        // A table may hold owned entities and several subclasses, and an index belongs to one of them.
        IEntityType entity = all.Select(EntityOf).Aggregate((one, other) => other.IsAssignableFrom(one) ? one : other);
        IProperty[] own = Array.FindAll(all, one => EntityOf(one).IsAssignableFrom(entity));
        string arguments =
            !own.All(IsPublic) || (entity.HasSharedClrType && !entity.IsOwned())
                ? string.Join(", ", own.Select(one => $"\"{PathOf(one)}\""))
            : own is [var only] ? $"x => x.{PathOf(only)}"
            : $"x => new {{ {string.Join(", ", own.Select(one => $"x.{PathOf(one)}"))} }}";
        return $"{BuilderOf(entity)}.HasIndex({arguments});";
    }

    private static IEntityType EntityOf(IProperty property) => property.DeclaringType.ContainingEntityType;

    private static bool IsPublic(IPropertyBase member) =>
        member.PropertyInfo?.GetMethod?.IsPublic == true
        && !member.IsIndexerProperty()
        && (member.DeclaringType is not IComplexType owner || IsPublic(owner.ComplexProperty));

    private static string PathOf(IPropertyBase member) =>
        member.DeclaringType is IComplexType owner ? $"{PathOf(owner.ComplexProperty)}.{member.Name}" : member.Name;

    private static string BuilderOf(IEntityType entity) =>
        entity.FindOwnership() is { PrincipalToDependent: { } owned } ownership
            ? $"{BuilderOf(ownership.PrincipalEntityType)}.{(owned.IsCollection ? "OwnsMany" : "OwnsOne")}(x => x.{owned.Name})"
        : entity.HasSharedClrType ? $"modelBuilder.Entity(\"{entity.Name}\")"
        : $"modelBuilder.Entity<{entity.ClrType.ShortDisplayName()}>()";
}
