using Loom.EntityFrameworkCore.Saving;
using Loom.EntityFrameworkCore.Translation;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Metadata;
using Microsoft.EntityFrameworkCore.Metadata.Conventions;
using Microsoft.EntityFrameworkCore.Metadata.Conventions.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using Microsoft.EntityFrameworkCore.ValueGeneration;
using Microsoft.Extensions.DependencyInjection;

namespace Loom.EntityFrameworkCore.Services;

/// <summary>Lists the services of EF Core that this provider supplies.</summary>
internal static class ProviderServices
{
    public static void AddTo(IServiceCollection services) =>
        new EntityFrameworkRelationalServicesBuilder(services)
            .TryAdd<IDatabaseProvider, DatabaseProvider<LoomOptionsExtension>>()
            .TryAdd<LoggingDefinitions, Logging>()
            .TryAdd<IProviderConventionSetBuilder, Conventions>()
            .TryAdd<IModelValidator, ModelCheck>()
            .TryAdd<IValueGeneratorSelector, ValueGenerators>()
            .TryAdd<IRelationalTypeMappingSource, TypeMappings>()
            .TryAdd<ISqlGenerationHelper, RelationalSqlGenerationHelper>()
            .TryAdd<IRelationalConnection, ContextConnection>()
            .TryAdd<IRelationalTransactionFactory, ContextTransaction.Factory>()
            .TryAdd<IMethodCallTranslatorProvider, MethodTranslators>()
            .TryAdd<IMemberTranslatorProvider, MemberTranslators>()
            .TryAdd<IAggregateMethodCallTranslatorProvider, AggregateTranslators>()
            .TryAdd<IRelationalSqlTranslatingExpressionVisitorFactory, ScalarTranslator.Factory>()
            .TryAdd<IQueryableMethodTranslatingExpressionVisitorFactory, QueryTranslator.Factory>()
            .TryAdd<IQueryTranslationPostprocessorFactory, ListParameters.Factory>()
            .TryAdd<IRelationalParameterBasedSqlProcessorFactory, ListNulls.Factory>()
            .TryAdd<IQuerySqlGeneratorFactory, PlanGenerator.Factory>()
            .TryAdd<IDatabase, Saver>()
            .TryAdd<IModificationCommandFactory, Commands>()
            .TryAdd<IModificationCommandBatchFactory, CommandBatches>()
            .TryAdd<IUpdateSqlGenerator, NoUpdateSql>()
            .TryAdd<IRelationalDatabaseCreator, DatabaseCreator>()
            .TryAdd<IMigrator, Migrator>()
            .TryAdd<IMigrationsAssembly, ModelAsMigration>()
            .TryAdd<IHistoryRepository, ModelHistory>()
            .TryAddProviderSpecificServices(own => own.TryAddScoped<Core.Shapes.ITableModel, ModelForecast>())
            .TryAddCoreServices();

    private sealed class Logging : RelationalLoggingDefinitions;

    private sealed class Conventions(
        ProviderConventionSetBuilderDependencies dependencies,
        RelationalConventionSetBuilderDependencies relational
    ) : RelationalConventionSetBuilder(dependencies, relational)
    {
        public override ConventionSet CreateConventionSet()
        {
            ConventionSet all = base.CreateConventionSet();
            all.Replace<ValueGenerationConvention>(new GeneratedKeys(Dependencies, RelationalDependencies));
            return all;
        }
    }

    /// <summary>Generates the keys of a hierarchy with a table for each concrete type too. Its tables share one counter.</summary>
    private sealed class GeneratedKeys(
        ProviderConventionSetBuilderDependencies dependencies,
        RelationalConventionSetBuilderDependencies relational
    ) : RelationalValueGenerationConvention(dependencies, relational)
    {
        protected override bool MappingStrategyAllowsValueGeneration(
            IConventionProperty property,
            string? mappingStrategy
        ) => true;
    }

    /// <summary>EF Core demands this service, and never calls it here.</summary>
    private sealed class NoUpdateSql(UpdateSqlGeneratorDependencies dependencies) : UpdateSqlGenerator(dependencies);

    /// <summary>Gives new keys of the type Guid the version 7, so that they rise with time as Npgsql's do.</summary>
    private sealed class ValueGenerators(ValueGeneratorSelectorDependencies dependencies)
        : RelationalValueGeneratorSelector(dependencies)
    {
        protected override ValueGenerator? FindForType(IProperty property, ITypeBase typeBase, Type clrType) =>
            base.FindForType(property, typeBase, clrType) is var usual && usual is GuidValueGenerator
                ? new RisingGuids()
                : usual;
    }

    private sealed class RisingGuids : GuidValueGenerator
    {
        public override Guid Next(Microsoft.EntityFrameworkCore.ChangeTracking.EntityEntry entry) =>
            Guid.CreateVersion7();
    }
}
