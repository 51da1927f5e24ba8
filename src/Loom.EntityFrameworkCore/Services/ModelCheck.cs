using System.Text.RegularExpressions;
using Loom.EntityFrameworkCore.Model;
using Loom.EntityFrameworkCore.Tables;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Rejects a model that has parts which Loom cannot honor. One error names them all, each with what to write instead.</summary>
internal sealed partial class ModelCheck(
    ModelValidatorDependencies dependencies,
    RelationalModelValidatorDependencies relational
) : RelationalModelValidator(dependencies, relational)
{
    public override void Validate(IModel model, IDiagnosticsLogger<DbLoggerCategory.Model.Validation> logger)
    {
        base.Validate(model, logger);
        string[] faults = [.. OfModel(model).Concat(model.GetEntityTypes().SelectMany(OfEntity)).Distinct()];
        if (faults.Length > 0)
        {
            throw new NotSupportedException(
                $"Loom cannot honor these parts of the model. To keep one for another database, configure it inside if (!Database.IsLoom()).\n{string.Join('\n', faults)}"
            );
        }
    }

    /// <summary>EF Core warns that the tables of a hierarchy could generate the same key. Here they share one counter.</summary>
    protected override void ValidateValueGeneration(
        IKey key,
        IDiagnosticsLogger<DbLoggerCategory.Model.Validation> logger
    ) { }

    private static IEnumerable<string> OfModel(IModel model)
    {
        foreach (IDbFunction function in model.GetDbFunctions().Where(one => one.Translation is null))
        {
            yield return $"{function.ModelName} is a database function. Write it in LINQ, or call it after AsEnumerable().";
        }

        foreach (
            ISequence sequence in model
                .GetSequences()
                .Where(one => one.IsCyclic || one.MinValue is not null || one.MaxValue is not null)
        )
        {
            yield return $"The sequence {sequence.Name} has bounds or is cyclic. Remove HasMin, HasMax and IsCyclic.";
        }

        if (model.GetCollation() is not null)
        {
            yield return "The model has a collation. Remove UseCollation. To ignore case, call EF.Functions.ILike, or keep a column in lower case.";
        }
    }

    private static IEnumerable<string> OfEntity(IEntityType entity)
    {
        string name = entity.DisplayName();
        if (
            entity.GetViewName() is not null
            || entity.GetSqlQuery() is not null
            || entity.GetFunctionName() is not null
        )
        {
            yield return $"{name} is mapped to a view, a function or SQL text. Remove that mapping, and give the context a property that returns a LINQ query.";
        }
        else if (entity.FindPrimaryKey() is null)
        {
            yield return $"{name} has no key. Give it one with HasKey, or remove it from the model and Select it from other entities.";
        }

        if (
            (
                entity.GetInsertStoredProcedure()
                ?? entity.GetUpdateStoredProcedure()
                ?? entity.GetDeleteStoredProcedure()
            )
            is not null
        )
        {
            yield return $"{name} is saved by a stored procedure. Remove that mapping, and move its logic into SaveChanges or an interceptor.";
        }

        foreach (ITrigger trigger in entity.GetDeclaredTriggers())
        {
            yield return $"{name} has the trigger {trigger.ModelName}. Remove HasTrigger, and move its logic into SaveChanges or an interceptor.";
        }

        foreach (ICheckConstraint check in entity.GetDeclaredCheckConstraints())
        {
            yield return $"{name} has the check constraint {check.ModelName}. Remove HasCheckConstraint, and test the condition in SaveChanges, or in the Where of an ExecuteUpdate.";
        }

        foreach (
            string fault in entity
                .GetFlattenedProperties()
                .SelectMany(OfProperty)
                .Concat(entity.GetDeclaredIndexes().SelectMany(OfIndex))
        )
        {
            yield return fault;
        }
    }

    private static IEnumerable<string> OfProperty(IProperty property)
    {
        string name = $"{property.DeclaringType.DisplayName()}.{property.Name}";
        Type type = Values.StoredTypeOf(property.GetRelationalTypeMapping());
        if (property.GetComputedColumnSql() is not null)
        {
            yield return $"{name} is a computed column. Remove HasComputedColumnSql, and compute the value in the entity or in Select.";
        }
        else if (property is { IsConcurrencyToken: true, ValueGenerated: ValueGenerated.OnAddOrUpdate })
        {
            if (!ColumnDefault.CanBeVersion(type))
            {
                yield return $"{name} is a row version of the type {type.Name}. Give it the type byte[], uint, long or Guid.";
            }
        }
        else if (property.ValueGenerated.HasFlag(ValueGenerated.OnUpdate) && !property.DeclaringType.IsMappedToJson())
        {
            yield return $"{name} is generated at each update, which needs a trigger. Remove ValueGeneratedOnUpdate, ValueGeneratedOnAddOrUpdate or DatabaseGeneratedOption.Computed, and set the value in SaveChanges or an interceptor.";
        }
        else if (
            property.GetDefaultValueSql() is { } sql
            && ColumnDefault.Parse(sql, property.GetRelationalTypeMapping(), property.DeclaringType.Model).Kind
                == DefaultKind.Unsupported
        )
        {
            yield return $"{name} has the default {sql}. Loom computes only a literal, the present time, a new Guid and the next value of a HasSequence. Use HasDefaultValue, or set the value in the entity.";
        }

        if (property.GetCollation() is not null)
        {
            yield return $"{name} has a collation. Remove UseCollation. To ignore case, call EF.Functions.ILike, or keep a column in lower case.";
        }

        if (
            property.FindAnnotation(RelationalAnnotationNames.ColumnType)?.Value is string columnType
            && !PlainColumnType().IsMatch(columnType)
        )
        {
            yield return $"{name} has the column type {columnType}, whose behavior Loom lacks. Remove HasColumnType, so that it is stored as a plain {type.Name}.";
        }
    }

    private static IEnumerable<string> OfIndex(IIndex index)
    {
        if (!index.IsUnique)
        {
            yield break;
        }

        string name = $"The unique index {index.GetDatabaseName()} of {index.DeclaringEntityType.DisplayName()}";
        if (
            index.Properties.Any(one =>
                one is not IProperty { IsPrimitiveCollection: false } || one.DeclaringType.IsMappedToJson()
            )
        )
        {
            yield return $"{name} is on a list or a JSON document. Keep the unique value in a column of its own.";
        }
        else if (!IsInOneTable(index))
        {
            yield return $"{name} has columns of several tables. Move its properties to one table.";
        }
    }

    private static bool IsInOneTable(IIndex index)
    {
        IEnumerable<IEnumerable<StoreObjectIdentifier>> tables = index
            .Properties.Cast<IProperty>()
            .Select(one => one.GetMappedStoreObjects(StoreObjectType.Table));
        return tables.Aggregate((shared, next) => shared.Intersect(next)).Any();
    }

    /// <summary>The column types of PostgreSQL, SQL Server, MySQL and SQLite that only store a value.</summary>
    [GeneratedRegex(
        @"^\s*((n?(var)?char|character( varying)?|bpchar|n?text|(tiny|medium|long)text|(var)?binary|bytea|blob|image|(tiny|small|big)?int(eger|[248])?|(small|big)?serial|bit|bool(ean)?|decimal|numeric|(small)?money|real|float[48]?|double( precision)?|date|(small)?datetime(2|offset)?|time(stamp)?(tz)?|interval|uuid|uniqueidentifier|rowversion|xid8?|jsonb?|xml)\s*(\(\s*(max|\d+(\s*,\s*\d+)?)\s*\))?( with(out)? time zone)?(\[\])?)\s*$",
        RegexOptions.IgnoreCase
    )]
    private static partial Regex PlainColumnType();
}
